package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// A migration that waits for a handler has every claim wait. The doctor says whose end helps, and does not wait itself.
func TestDoctorOfLocks(t *testing.T) {
	t.Parallel()
	plain, _ := migrated(t, nil)
	parts, pool := migrated(t, &migrations.Config{PartitionBy: migrations.Day})
	_, err := migrations.Maintain(t.Context(), pool, &migrations.Config{PartitionBy: migrations.Day}, migrations.MaintainOptions{})
	require.NoError(t, err)
	for _, db := range []*testdb.DB{plain, parts} {
		pool := db.Pool(t)
		handler, err := pool.Begin(t.Context())
		require.NoError(t, err)
		_, err = handler.Exec(t.Context(), `LOCK TABLE txidem_messages IN ROW EXCLUSIVE MODE`)
		require.NoError(t, err)
		on(db).requireSilence(t)

		ended := make(chan error, 2)
		for i, statement := range []string{`TRUNCATE txidem_messages`, `DELETE FROM txidem_messages`} {
			go func() {
				_, err := pool.Exec(t.Context(), statement)
				ended <- err
			}()
			await.Until(t, "a session that waits", func() bool {
				var waiting int
				err := pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_locks WHERE NOT granted
					AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`).Scan(&waiting)
				return err == nil && waiting == i+1
			})
		}
		on(db).cure(t, pool, "broken locked")
		one, other := <-ended, <-ended // the migration was ended, and so the claim went on beside the handler
		require.NotEqual(t, one == nil, other == nil, "%v, %v", one, other)
		require.NoError(t, handler.Rollback(t.Context()))
	}
}

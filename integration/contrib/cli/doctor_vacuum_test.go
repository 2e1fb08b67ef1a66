package cli

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// Removed records that make no room, since somebody may still look at them: the doctor says who.
func TestDoctorOfBloat(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	const rows = 20_000
	alter(t, pool, fmt.Sprintf(`INSERT INTO txidem_messages (message_id, consumer, processed_at)
		SELECT i::text, 'ledger', now() FROM generate_series(1, %d) AS i`, rows))
	reader, err := pgx.Connect(t.Context(), db.DSN())
	require.NoError(t, err)
	defer reader.Close(t.Context())
	_, err = reader.Exec(t.Context(), `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
	require.NoError(t, err)
	alter(t, pool, `DELETE FROM txidem_messages`)
	pool.Reset() // a session says what it has done when it ends, if not before
	await.Until(t, "dead rows in the statistics", func() bool {
		var dead int
		const query = `SELECT n_dead_tup FROM pg_stat_user_tables WHERE relname = 'txidem_messages'`
		err := pool.QueryRow(t.Context(), query).Scan(&dead)
		return err == nil && dead == rows
	})

	found := on(db).requireFindings(t, []string{"advice bloat"})
	require.Contains(t, found[0].Text, fmt.Sprintf("SELECT pg_terminate_backend(%d)", reader.PgConn().PID()))
	_, err = reader.Exec(t.Context(), `ROLLBACK`)
	require.NoError(t, err)
	on(db).cure(t, pool, "advice bloat")
}

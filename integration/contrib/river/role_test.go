package river

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestJobCompletesAfterRoleChange(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{statement: `SET LOCAL ROLE pg_read_all_data`})
	s.insert(Charge{ID: "a"})
	require.Equal(t, 1, s.next(river.EventKindJobCompleted).Attempt)
	s.requireCharges(1)
}

func TestMinimalPermissions(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	admin, role := db.Pool(t), db.Name()
	_, err := admin.Exec(t.Context(), `CREATE ROLE `+role+`;
		GRANT SELECT, INSERT ON charges, txidem_messages TO `+role+`;
		GRANT SELECT, UPDATE ON river_job TO `+role)
	require.NoError(t, err)
	t.Cleanup(func() {
		_, err := admin.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	s := open(t, db, &ledger{}, func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["role"] = role })
	s.insert(Charge{ID: "a"})
	s.awaitAll(`state = 'completed'`)
	s.requireCharges(1)
}

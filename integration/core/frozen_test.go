package core

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// burn uses up a million transaction ids, which is what a file of the server's transaction log has room for.
const burn = `CREATE UNLOGGED TABLE burnt (i int);
CREATE PROCEDURE burn() LANGUAGE plpgsql AS 'BEGIN FOR i IN 1..1100000 LOOP
  BEGIN INSERT INTO burnt VALUES (i); EXCEPTION WHEN division_by_zero THEN NULL; END;
  IF i % 10000 = 0 THEN COMMIT; TRUNCATE burnt; COMMIT; END IF;
END LOOP; END'`

// A record is a duplicate also when the server has forgotten what became of its transaction: every row is frozen, and the
// log is cut.
func TestRecordsWhoseTransactionIsForgotten(t *testing.T) {
	t.Parallel()
	server := testdb.StartLocal(t, nil)
	ctx := t.Context()
	pool, err := pgxpool.New(ctx, server.DSN())
	require.NoError(t, err)
	defer pool.Close()
	for _, sql := range []string{
		`ALTER DATABASE template0 ALLOW_CONNECTIONS true`, burn, `SET synchronous_commit = off`, `CALL burn()`,
	} {
		_, err := pool.Exec(ctx, sql)
		require.NoError(t, err)
	}
	freeze := func(database string) {
		cfg := pool.Config().ConnConfig
		cfg.Database = database
		conn, err := pgx.ConnectConfig(ctx, cfg)
		require.NoError(t, err)
		_, err = conn.Exec(ctx, `VACUUM (FREEZE)`)
		require.NoError(t, err)
		require.NoError(t, conn.Close(ctx))
	}
	require.NoError(t, pool.AcquireFunc(ctx, func(c *pgxpool.Conn) error { return fixture.Setup(ctx, c.Conn()) }))
	g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer})
	noop := func(context.Context, pgx.Tx) error { return nil }
	require.NoError(t, fixture.ErrorOf(g.Process(ctx, "m", noop)))
	for range 3 { // later transactions, so that the record's is not the oldest that is not frozen
		_, err := pool.Exec(ctx, `SELECT pg_current_xact_id()`)
		require.NoError(t, err)
	}
	for _, database := range []string{"template0", "template1", "postgres", "postgres"} {
		freeze(database)
	}
	var forgotten bool
	const status = `SELECT txid_status(xmin::text::bigint) IS NULL FROM txidem_messages`
	require.NoError(t, pool.QueryRow(ctx, status).Scan(&forgotten))
	require.True(t, forgotten)
	outcome, err := g.Process(ctx, "m", noop)
	require.NoError(t, err)
	require.Equal(t, txidem.Duplicate, outcome)
}

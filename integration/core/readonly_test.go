package core

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A claim that the server refuses since the transaction is read only says where that comes from: a standby, the session's
// default, or whoever began the transaction.
func TestReadOnly(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for name, c := range map[string]struct {
		pool    *pgxpool.Pool
		asked   pgx.TxAccessMode
		found   string
		joining bool
	}{
		"standby":  {fixture.StandbyPool(t), "", "the server is a standby: connect to the primary", false},
		"default":  {w.DB.Pool(t, fixture.ReadOnlyByDefault), "", "default_transaction_read_only is on: set Config.TxOptions", false},
		"asked so": {w.Pool, pgx.ReadOnly, "the transaction was begun READ ONLY: claim in", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := &txidem.Config{Consumer: fixture.Consumer, Retry: txidem.RetryPolicy{MaxTime: 100 * time.Millisecond}}
			for door, err := range claimsIn(t, fixture.NewGuard(t, c.pool, cfg), c.pool, c.asked) {
				if c.joining && door != "ClaimTx" && door != "ClaimSQL" {
					require.NoError(t, err, door)
					continue
				}
				var refused *pgconn.PgError
				require.ErrorAs(t, err, &refused, door)
				require.Equal(t, "25006", refused.Code, door)
				if door == "ClaimSQL" { // its driver is anybody's
					require.ErrorContains(t, err, "run Guard.Check to find out which", door)
					continue
				}
				require.ErrorContains(t, err, c.found, door)
			}
		})
	}
}

// claimsIn is what each door says of a message; those that join do so in a transaction with the access mode.
func claimsIn(t *testing.T, g *txidem.Guard, pool *pgxpool.Pool, mode pgx.TxAccessMode) map[string]error {
	t.Helper()
	ctx := t.Context()
	found := map[string]error{}
	_, found["Process"] = g.Process(ctx, "process", func(context.Context, pgx.Tx) error { return nil })
	_, found["Pipeline"] = g.Pipeline(ctx, "pipeline", func(_ context.Context, b *pgx.Batch) error { b.Queue("SELECT 1"); return nil })
	results := g.ProcessBatch(ctx, []string{"batch 1", "batch 2"}, func(context.Context, pgx.Tx, []int) error { return nil })
	found["ProcessBatch"] = results[1].Err
	found["Remember"] = g.Remember(ctx, "remember")

	tx, err := pool.BeginTx(ctx, pgx.TxOptions{AccessMode: mode})
	require.NoError(t, err)
	_, found["ClaimTx"] = g.ClaimTx(ctx, tx, "join")
	require.NoError(t, tx.Rollback(ctx))

	db := stdlib.OpenDBFromPool(pool)
	defer db.Close() //nolint:errcheck // the pool is the test's
	sqlTx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: mode == pgx.ReadOnly})
	require.NoError(t, err)
	_, found["ClaimSQL"] = g.ClaimSQL(ctx, sqlTx, "sql")
	require.NoError(t, sqlTx.Rollback())
	return found
}

// Where the session's default is read only there is no lease: it could not be confirmed, when its effect is made.
func TestLeaseIsRefusedReadOnly(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.ReadOnlyByDefault)
	for name, g := range map[string]*txidem.Guard{"pgx": w.Guard, "database/sql": guardOfSQL(w)} {
		err := txidem.WrapLease(g, time.Minute, fixture.Itself, func(context.Context, *txidem.Lease, string) error {
			w.Calls.Add(1)
			return nil
		})(t.Context(), "m")
		require.ErrorContains(t, err, "default_transaction_read_only is on", name)
	}
	w.RequireCalls(0)
}

// guardOfSQL makes a guard over the same pool by database/sql.
func guardOfSQL(w *fixture.World) *txidem.Guard {
	w.T.Helper()
	db := stdlib.OpenDBFromPool(w.Pool)
	w.T.Cleanup(func() { _ = db.Close() })
	g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
	require.NoError(w.T, err)
	return g
}

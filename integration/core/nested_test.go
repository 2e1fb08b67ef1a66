package core

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A guard inside a guard, with the context of the handler and the same message: an error at once, by whatever way, and not
// a wait for itself.
func TestGuardInAGuard(t *testing.T) {
	t.Parallel()
	for name, inner := range map[string]func(w *fixture.World, ctx context.Context, tx pgx.Tx) error{
		"Process": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			_, err := w.Guard.Process(ctx, "m", w.OK)
			return err
		},
		"another guard": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			_, err := fixture.NewGuard(w.T, w.Pool, &txidem.Config{Consumer: fixture.Consumer}).Process(ctx, "m", w.OK)
			return err
		},
		"Pipeline": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			_, err := w.Guard.Pipeline(ctx, "m", w.QueueOne)
			return err
		},
		"ProcessBatch": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			return w.Guard.ProcessBatch(ctx, []string{"m"}, func(context.Context, pgx.Tx, []int) error { return nil })[0].Err
		},
		"ClaimTx, its own transaction": func(w *fixture.World, ctx context.Context, tx pgx.Tx) error {
			_, err := w.Guard.ClaimTx(ctx, tx, "m")
			return err
		},
		"ClaimTx, another transaction": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			return pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error { _, err := w.Guard.ClaimTx(ctx, tx, "m"); return err })
		},
		"ClaimSQL": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			return openSQL(w.T, w.OpenSQL(fixture.SQLDrivers["pgx"]))(ctx, func(tx sqlTx) error {
				_, err := w.Guard.ClaimSQL(ctx, tx, "m")
				return err
			})
		},
		"Remember": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error { return w.Guard.Remember(ctx, "m") },
		"Forget":   func(w *fixture.World, ctx context.Context, _ pgx.Tx) error { return w.Guard.Forget(ctx, "m") },
		"a context made from it": func(w *fixture.World, ctx context.Context, _ pgx.Tx) error {
			ctx, cancel := context.WithTimeout(ctx, await.Limit)
			defer cancel()
			_, err := w.Guard.Process(ctx, "m", w.OK)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.InFlightWait(time.Hour))
			requireNested := func(ctx context.Context, tx pgx.Tx) error {
				err := inner(w, ctx, tx)
				require.ErrorIs(t, err, txidem.ErrAlreadyClaimed)
				require.ErrorIs(t, err, txidem.ErrMisuse)
				require.False(t, txidem.Retryable(err))
				_, err = tx.Exec(ctx, `INSERT INTO biz (v) VALUES ('outer')`)
				return err
			}
			w.RequireOutcome(txidem.Processed, "m", requireNested)
			results := w.Guard.ProcessBatch(t.Context(), []string{"a", "x"}, func(ctx context.Context, tx pgx.Tx, fresh []int) error {
				_, err := w.Guard.Process(ctx, "a", w.OK)
				require.ErrorIs(t, err, txidem.ErrAlreadyClaimed)
				_, err = tx.Exec(ctx, `INSERT INTO biz (v) SELECT unnest($1::int[])::text`, fresh)
				return err
			})
			require.NoError(t, results[0].Err)
			require.NoError(t, results[1].Err)
			w.RequireCalls(0)
			w.RequireEffects(3)
		})
	}
}

// What is not the same message is not refused: another id, consumer or table, and any message once the handler is done.
func TestGuardInAGuardOfAnotherMessage(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	other := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: "another"})
	var kept context.Context
	w.RequireOutcome(txidem.Processed, "m", func(ctx context.Context, tx pgx.Tx) error {
		kept = ctx
		_, err := w.Guard.Process(ctx, "n", w.OK)
		require.NoError(t, err)
		_, err = other.Process(ctx, "m", w.OK)
		require.NoError(t, err)
		return w.OK(ctx, tx)
	})
	outcome, err := w.Guard.Process(kept, "m", w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Duplicate, outcome)
	w.RequireEffects(3)
}

// Two pools of one configuration may connect to two databases, so that nothing is refused there. Where it is one database
// after all, the second delivery waits for the first, as a copy would.
func TestGuardInAGuardOfAnotherPool(t *testing.T) {
	t.Parallel()
	w, other := fixture.New(t), fixture.New(t)
	elsewhere := w.DB.Pool(t, func(c *pgxpool.Config) {
		c.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
			c.Database = other.Pool.Config().ConnConfig.Database
			return nil
		}
	})
	cfg := txidem.Config{Consumer: fixture.Consumer, InFlightWait: time.Millisecond}
	there, here := fixture.NewGuard(t, elsewhere, &cfg), fixture.NewGuard(t, w.DB.Pool(t), &cfg)
	w.RequireOutcome(txidem.Processed, "m", func(ctx context.Context, tx pgx.Tx) error {
		require.ErrorIs(t, fixture.ErrorOf(here.Process(ctx, "m", w.OK)), txidem.ErrInFlight)
		require.NoError(t, fixture.ErrorOf(there.Process(ctx, "m", w.OK)))
		return w.OK(ctx, tx)
	})
	w.RequireEffects(1)
	other.RequireEffects(1)
}

// A handler may pass its message on to another database/sql pool, but not claim it again in its own.
func TestNestedGuardsOfNewSQL(t *testing.T) {
	t.Parallel()
	open := func() *sql.DB { return fixture.New(t).OpenSQL(fixture.SQLDrivers["pgx"]) }
	run := func(ctx context.Context, db *sql.DB, fn func(context.Context, *sql.Tx) error) (txidem.Outcome, error) {
		g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
		require.NoError(t, err)
		return txidem.RunSQL(ctx, db, nil, g, "m", fn)
	}
	own, other := open(), open()
	noop := func(context.Context, *sql.Tx) error { return nil }
	_, err := run(t.Context(), own, func(ctx context.Context, _ *sql.Tx) error {
		require.ErrorIs(t, fixture.ErrorOf(run(ctx, own, noop)), txidem.ErrAlreadyClaimed)
		outcome, err := run(ctx, other, noop)
		require.NoError(t, err)
		require.Equal(t, txidem.Processed, outcome)
		return nil
	})
	require.NoError(t, err)
}

// labelled lends the connections of a pool. Two of them can not be compared when their labels are slices.
type labelled struct {
	Labels any
	txidem.DB
}

func TestGuardInAGuardOverWhatCannotBeCompared(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	guard := func(label string) *txidem.Guard {
		g, err := txidem.New(labelled{[]string{label}, w.Pool}, &txidem.Config{
			Consumer: fixture.Consumer, InFlightWait: time.Millisecond,
		})
		require.NoError(t, err)
		return g
	}
	_, err := guard("a").Process(t.Context(), "m", func(ctx context.Context, _ pgx.Tx) error {
		return fixture.ErrorOf(guard("b").Process(ctx, "m", w.OK))
	})
	require.ErrorIs(t, err, txidem.ErrInFlight)
}

// A handler that needs a second connection of a pool that has no more gets its deadline, and is told why.
func TestGuardInAGuardWithoutAConnection(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, _ pgx.Tx) error {
		ctx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		_, err := w.Guard.Process(ctx, "n", w.OK)
		return err
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "the calling handler already holds a connection of this pool")

	cfg := w.Pool.Config()
	cfg.ConnConfig.User = "nobody of this name"
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	defer pool.Close()
	stranger := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer})
	_, err = w.Guard.Process(t.Context(), "m", func(ctx context.Context, _ pgx.Tx) error {
		return fixture.ErrorOf(stranger.Process(ctx, "n", w.OK))
	})
	require.ErrorContains(t, err, "nobody of this name")
	require.NotContains(t, err.Error(), "holds a connection of this pool", "which is another one")
	w.RequireEffects(0)
}

package core

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// untilEnded waits until the server has ended the session of the transaction.
func untilEnded(w *fixture.World, tx pgx.Tx) {
	w.T.Helper()
	w.WaitFor(`SELECT NOT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)`, tx.Conn().PgConn().PID())
}

// A handler that is slower than a limit of the server's runs once, since it would be as slow again, and the error names the
// limit; whether the handler notices, hides what it noticed, or leaves it to COMMIT.
func TestHandlerSlowerThanALimit(t *testing.T) {
	t.Parallel()
	const short = time.Second
	for limit, tc := range map[string]struct {
		change any
		names  string
	}{
		"IdleLimit": {func(c *txidem.Config) { c.IdleLimit = short }, "IdleLimit"},
		"idle_in_transaction_session_timeout": {
			fixture.SessionSetting("idle_in_transaction_session_timeout", fixture.ShortTimeout),
			"idle_in_transaction_session_timeout",
		},
		"transaction_timeout": {fixture.SessionSetting("transaction_timeout", fixture.ShortTimeout), "transaction_timeout"},
	} {
		for end, after := range map[string]func(context.Context, pgx.Tx) error{
			"returns its error": func(ctx context.Context, tx pgx.Tx) error { _, err := tx.Exec(ctx, `SELECT 1`); return err },
			"hides its error":   func(ctx context.Context, tx pgx.Tx) error { _, _ = tx.Exec(ctx, `SELECT 1`); return nil },
			"leaves it":         func(context.Context, pgx.Tx) error { return nil },
		} {
			t.Run(limit+"/"+end, func(t *testing.T) {
				t.Parallel()
				if limit == "transaction_timeout" {
					fixture.New(t).NeedVersion(17)
				}
				w := fixture.New(t, tc.change)
				_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
					if err := w.OK(ctx, tx); err != nil {
						return err
					}
					untilEnded(w, tx)
					return after(ctx, tx)
				})
				require.ErrorContains(t, err, tc.names)
				require.True(t, txidem.Retryable(err))
				w.RequireCalls(1)
				w.RequireEffects(0)
			})
		}
	}
}

// A batch and a pipeline with callbacks keep a transaction open for their handlers as Process does.
func TestOtherHandlersSlowerThanIdleLimit(t *testing.T) {
	t.Parallel()
	for name, deliver := range map[string]func(w *fixture.World) error{
		"WrapBatch": func(w *fixture.World) error {
			return txidem.WrapBatch(w.Guard, fixture.Itself, func(ctx context.Context, tx pgx.Tx, fresh []string) error {
				if err := w.InsertAll(ctx, tx, fresh); err != nil {
					return err
				}
				untilEnded(w, tx)
				return nil
			})(w.T.Context(), []string{"m"})[0].Err
		},
		"Pipeline": func(w *fixture.World) error {
			_, err := w.Guard.Pipeline(w.T.Context(), "m", func(_ context.Context, b *pgx.Batch) error {
				w.Calls.Add(1)
				b.Queue(`INSERT INTO biz (v) VALUES ('ok')`).Exec(func(pgconn.CommandTag) error {
					w.WaitFor(`SELECT count(*) = 1 FROM pg_stat_activity WHERE datname = current_database()`)
					return nil
				})
				return nil
			})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Conns(1), func(c *txidem.Config) { c.IdleLimit = time.Second })
			require.ErrorContains(t, deliver(w), "IdleLimit")
			w.RequireCalls(1)
			w.RequireEffects(0)
		})
	}
}

// A statement_timeout that is shorter than the wait ends it: the copy is in flight all the same, by every way of claiming.
func TestStatementTimeoutShorterThanTheWait(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(8))
	g := fixture.NewGuard(t, w.DB.Pool(t, fixture.SessionSetting("statement_timeout", fixture.ShortTimeout)), &txidem.Config{
		Consumer: fixture.Consumer,
	})
	db := w.OpenSQL(func(t *testing.T, cfg *pgx.ConnConfig) *sql.DB {
		cfg.RuntimeParams["statement_timeout"] = fixture.ShortTimeout
		return fixture.SQLDrivers["pgx"](t, cfg)
	})
	bySQL, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
	require.NoError(t, err)
	held := w.Hold(w.Guard, "m")
	for name, deliver := range map[string]func() error{
		"Process":  func() error { _, err := g.Process(t.Context(), "m", w.OK); return err },
		"Pipeline": func() error { _, err := g.Pipeline(t.Context(), "m", w.QueueOne); return err },
		"callbacks": func() error {
			_, err := g.Pipeline(t.Context(), "m", func(_ context.Context, b *pgx.Batch) error {
				b.Queue(`SELECT 1`).QueryRow(func(row pgx.Row) error { return row.Scan(new(int)) })
				return nil
			})
			return err
		},
		"WrapBatch": func() error {
			return txidem.WrapBatch(g, fixture.Itself, w.InsertAll)(t.Context(), []string{"m"})[0].Err
		},
		"ClaimTx": func() error {
			return pgx.BeginFunc(t.Context(), w.DB.Pool(t, fixture.SessionSetting("statement_timeout", fixture.ShortTimeout)),
				func(tx pgx.Tx) error {
					_, err := g.ClaimTx(t.Context(), tx, "m")
					return err
				})
		},
		"ClaimSQL": func() error {
			return openSQL(t, db)(t.Context(), func(tx sqlTx) error {
				_, err := bySQL.ClaimSQL(t.Context(), tx, "m")
				return err
			})
		},
		"Remember, database/sql": func() error { return bySQL.Remember(t.Context(), "m") },
		"Forget, database/sql":   func() error { return bySQL.Forget(t.Context(), "m") },
		"Remember":               func() error { return g.Remember(t.Context(), "m") },
		"Forget":                 func() error { return g.Forget(t.Context(), "m") },
	} {
		err := deliver()
		require.ErrorIs(t, err, txidem.ErrInFlight, name)
		require.ErrorContains(t, err, "statement_timeout", name)
		require.Positive(t, txidem.RetryAfter(err), name)
	}
	held.End(nil)
	require.NoError(t, held.Err)
	w.RequireEffects(1)
}

// A batch of many, one of which is in flight: the others are processed.
func TestStatementTimeoutInABatch(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(8))
	g := fixture.NewGuard(t, w.DB.Pool(t, fixture.SessionSetting("statement_timeout", fixture.ShortTimeout)), &txidem.Config{
		Consumer: fixture.Consumer,
	})
	held := w.Hold(w.Guard, "b")
	results := txidem.WrapBatch(g, fixture.Itself, w.InsertAll)(t.Context(), []string{"a", "b", "c"})
	require.NoError(t, results[0].Err)
	require.ErrorIs(t, results[1].Err, txidem.ErrInFlight)
	require.NoError(t, results[2].Err)
	held.End(nil)
	w.RequireEffects(3)
}

package core

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// counted counts the attempts to connect.
func counted(n *atomic.Int64) func(*pgxpool.Config) {
	return func(c *pgxpool.Config) {
		c.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
			n.Add(1)
			return nil
		}
	}
}

// A database that lets nobody in for a while (SQLSTATE 55000) is waited for, by every way in that takes a connection.
func TestDatabaseThatTakesNoConnections(t *testing.T) {
	t.Parallel()
	for name, deliver := range map[string]func(w *fixture.World, g *txidem.Guard) error{
		"Process": func(w *fixture.World, g *txidem.Guard) error {
			_, err := g.Process(w.T.Context(), "m", w.OK)
			return err
		},
		"Pipeline": func(w *fixture.World, g *txidem.Guard) error {
			_, err := g.Pipeline(w.T.Context(), "m", w.QueueOne)
			return err
		},
		"WrapBatch": func(w *fixture.World, g *txidem.Guard) error {
			return txidem.WrapBatch(g, fixture.Itself, w.InsertAll)(w.T.Context(), []string{"m"})[0].Err
		},
		"Remember": func(w *fixture.World, g *txidem.Guard) error { return g.Remember(w.T.Context(), "m") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			var tries atomic.Int64
			g := fixture.NewGuard(t, w.DB.Pool(t, counted(&tries)), &txidem.Config{Consumer: fixture.Consumer})
			w.AllowConnections(false)
			before := tries.Load()
			done := make(chan error, 1)
			go func() { done <- deliver(w, g) }()
			triedAgain := func() bool { return tries.Load() >= before+3 }
			await.Until(t, "further attempts", triedAgain)
			w.AllowConnections(true)
			require.NoError(t, <-done)
			w.RequireSeen(true, "m")
			require.Equal(t, int(w.Calls.Load()), w.Count(`SELECT count(*) FROM biz`), "an effect for each call")
		})
	}
}

// What waiting does not change is not waited for.
func TestDatabaseThatIsNotThere(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	var tries atomic.Int64
	cfg := w.Pool.Config()
	cfg.ConnConfig.Database = "no_such_database"
	counted(&tries)(cfg)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	defer pool.Close()
	g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer})
	before := tries.Load()
	_, err = g.Process(t.Context(), "m", w.OK)
	require.ErrorContains(t, err, "3D000")
	require.LessOrEqual(t, tries.Load()-before, int64(2), "one attempt, for each address of the host")
	w.RequireCalls(0)
}

// insertAndReturn is a statement that does not fit any more when its table was altered.
const insertAndReturn = `INSERT INTO biz (v) VALUES ($1) RETURNING *`

// After a migration of the handler's table its prepared statements do not fit any more, on every connection of the pool.
// The delivery that meets one is processed.
func TestHandlersTableIsMigrated(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]string{
		"cached plan must not change result type": `ALTER TABLE biz ADD COLUMN IF NOT EXISTS more text`,
		"prepared statement does not exist":       `DEALLOCATE ALL`,
	} {
		for way, deliver := range map[string]func(w *fixture.World, id string) error{
			"Process": func(w *fixture.World, id string) error {
				_, err := w.Guard.Process(w.T.Context(), id, returningHandler(w))
				return err
			},
			"Pipeline": func(w *fixture.World, id string) error {
				_, err := w.Guard.Pipeline(w.T.Context(), id, func(_ context.Context, b *pgx.Batch) error {
					w.Calls.Add(1)
					b.Queue(insertAndReturn, "ok")
					return nil
				})
				return err
			},
			"ProcessBatch": func(w *fixture.World, id string) error {
				return w.Guard.ProcessBatch(w.T.Context(), []string{id}, func(ctx context.Context, tx pgx.Tx, _ []int) error {
					return returningHandler(w)(ctx, tx)
				})[0].Err
			},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				w := fixture.New(t, fixture.Conns(3))
				require.NoError(t, deliver(w, "warm"))
				onEveryConnection(w, func(c *pgxpool.Conn) {
					_, err := c.Exec(t.Context(), insertAndReturn, "ok")
					require.NoError(t, err)
				})
				onEveryConnection(w, func(c *pgxpool.Conn) {
					_, err := c.Exec(t.Context(), change)
					require.NoError(t, err)
				})
				w.Exec(`DELETE FROM biz`)
				w.Exec(`DELETE FROM txidem_messages`)
				w.Calls.Store(0)
				require.NoError(t, deliver(w, "m"))
				require.LessOrEqual(t, w.Calls.Load(), int64(2), "one that meets it, and one that does not")
				w.RequireEffects(1)
			})
		}
	}
}

func returningHandler(w *fixture.World) txidem.Handler {
	return func(ctx context.Context, tx pgx.Tx) error {
		w.Calls.Add(1)
		_, err := tx.Exec(ctx, insertAndReturn, "ok")
		return err
	}
}

// onEveryConnection calls fn with every connection that the pool can have.
func onEveryConnection(w *fixture.World, fn func(*pgxpool.Conn)) {
	w.T.Helper()
	for range w.Pool.Config().MaxConns {
		c, err := w.Pool.Acquire(w.T.Context())
		require.NoError(w.T, err)
		defer c.Release()
		fn(c)
	}
}

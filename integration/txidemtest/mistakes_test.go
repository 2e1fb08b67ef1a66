package txidemtest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

// world is what a handler with a mistake reaches that it should not.
type world struct {
	pool   *pgxpool.Pool // the test's own
	mailed atomic.Int64
	open   []pgx.Tx // what a handler has left behind
	late   lateCharges
}

// lateCharges are goroutines that outlive their handler. The test decides when they write.
type lateCharges struct {
	release []chan struct{}
	running sync.WaitGroup
}

func (l *lateCharges) start(ctx context.Context, pool *pgxpool.Pool, c charge) {
	released := make(chan struct{})
	l.release = append(l.release, released)
	l.running.Go(func() {
		<-released
		_, _ = pool.Exec(ctx, insertCharge, c.ID)
	})
}

// finish lets the goroutines write and waits for them.
func (l *lateCharges) finish() {
	for _, released := range l.release {
		close(released)
	}
	l.release = nil
	l.running.Wait()
}

func (w *world) charges(t *testing.T) func() int {
	t.Helper()
	return txidemtest.Count(t, w.pool, countCharges)
}

// chargesThenLateWrites lets the late goroutines write after each count.
func (w *world) chargesThenLateWrites(t *testing.T) func() int {
	t.Helper()
	return func() int {
		defer w.late.finish()
		return w.charges(t)()
	}
}

func (w *world) mails(*testing.T) func() int { return func() int { return int(w.mailed.Load()) } }

// mistake is a handler that people write, and what Break says of it.
type mistake struct {
	deliver func(*world) deliver
	effects func(*world, *testing.T) func() int // default (*world).charges
	says    []string
	silent  string // what it must not say
}

// handlerMistakes are made in what a handler does.
var handlerMistakes = map[string]mistake{
	"a captured pool": {
		deliver: func(w *world) deliver {
			return wrap(func(ctx context.Context, _ pgx.Tx, c charge) error {
				_, err := w.pool.Exec(ctx, `SELECT charge($1)`, c.ID)
				return err
			})
		},
		says: []string{"a fault duplicated the effect", "`SELECT charge($1)` runs on a pool captured", "write through the tx"},
	},
	"the pool beside the transaction": {
		deliver: func(*world) deliver {
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				return wrap(func(ctx context.Context, _ pgx.Tx, c charge) error {
					_, err := pool.Exec(ctx, "-- name: InsertCharge :exec\n"+insertCharge, c.ID) // as sqlc writes it
					return err
				})(ctx, pool, id)
			}
		},
		says: []string{"a fault duplicated the effect", "runs on the pool, outside the claim's transaction"},
	},
	"a connection of its own": {
		deliver: func(w *world) deliver {
			conns := make(chan *pgx.Conn, 1)
			conns <- nil
			return wrap(func(ctx context.Context, _ pgx.Tx, c charge) (err error) {
				conn := <-conns
				defer func() { conns <- conn }()
				if conn == nil {
					if conn, err = pgx.ConnectConfig(ctx, w.pool.Config().ConnConfig); err != nil {
						return err
					}
				}
				_, err = conn.Exec(ctx, insertCharge, c.ID)
				return err
			})
		},
		says: []string{"a fault duplicated the effect", "runs on a separate connection"},
	},
	"an error that is only logged": {
		deliver: func(*world) deliver {
			return wrap(func(ctx context.Context, tx pgx.Tx, c charge) error {
				err := pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return insert(ctx, tx, c) })
				_ = err // log.Print(err)
				return nil
			})
		},
		says: []string{"acked without its effect", "the server rejected `INSERT INTO charges", "returned nil although"},
	},
	"a hidden COMMIT": {
		deliver: func(*world) deliver {
			return wrap(func(ctx context.Context, tx pgx.Tx, c charge) error {
				_, err := tx.Exec(ctx, fmt.Sprintf(`INSERT INTO charges (message_id) VALUES ('%s'); COMMIT; BEGIN`, c.ID))
				return err
			})
		},
		says: []string{"failed with no fault injected", "a statement of the handler ended it", "ends the handler's transaction"},
	},
	"a COMMIT by the connection": {
		deliver: func(*world) deliver {
			return wrap(func(ctx context.Context, tx pgx.Tx, _ charge) error {
				_, err := tx.Conn().Exec(ctx, `COMMIT`)
				return err
			})
		},
		says: []string{"failed with no fault injected", "`COMMIT` ends the handler's transaction"},
	},
	"a goroutine that writes after the ack": {
		deliver: func(w *world) deliver {
			return wrap(func(ctx context.Context, _ pgx.Tx, c charge) error {
				w.late.start(context.WithoutCancel(ctx), w.pool, c)
				return nil
			})
		},
		effects: (*world).chargesThenLateWrites,
		says:    []string{"acked before it took effect", "a goroutine that outlives the handler"},
	},
	"a goroutine that writes after the commit": {
		deliver: func(*world) deliver {
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				var late lateCharges
				defer late.finish()
				return wrap(func(_ context.Context, _ pgx.Tx, c charge) error {
					late.start(ctx, pool, c)
					return nil
				})(ctx, pool, id)
			}
		},
		says: []string{"runs after the claim's transaction", "a goroutine that outlives the handler"},
	},
	"a mail before the transaction": {
		deliver: func(w *world) deliver {
			return wrap(func(ctx context.Context, tx pgx.Tx, c charge) error {
				w.mailed.Add(1)
				return insert(ctx, tx, c)
			})
		},
		effects: (*world).mails,
		says:    []string{"duplicated the effect", "the effect is outside every observed transaction", "txidem.WrapLease"},
	},
	"remembered after the work": {
		deliver: func(*world) deliver {
			return byHand(func(work, remember func() error) error {
				if err := work(); err != nil {
					return err
				}
				return remember()
			})
		},
		says: []string{"duplicated the effect", "is committed before the message is recorded", "txidem.Wrap"},
	},
	"remembered before the work": {
		deliver: func(*world) deliver {
			return byHand(func(work, remember func() error) error {
				if err := remember(); err != nil {
					return err
				}
				return work()
			})
		},
		says: []string{"runs after the message is recorded", "txidem.Wrap"},
	},
	"a look before the write": {
		deliver: func(*world) deliver {
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
					var done bool
					err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM charges WHERE message_id = $1)`, id).Scan(&done)
					if err != nil || done {
						return err
					}
					return insert(ctx, tx, charge{id})
				})
			}
		},
		says: []string{"a duplicate was delivered while", "no Guard claims the message", "txidem.Wrap"},
	},
	"effects that nobody counts": {
		deliver: func(*world) deliver { return wrap(insert) },
		effects: (*world).mails,
		says:    []string{"without an effect, with no fault injected", "compare the effects"},
	},
	"another context": {
		deliver: func(*world) deliver {
			return wrap(func(_ context.Context, tx pgx.Tx, c charge) error { return insert(context.Background(), tx, c) })
		},
		says: []string{"kept running after its context was done", "`INSERT INTO charges", "context.Background()"},
	},
	"a transaction that is left open": {
		deliver: func(w *world) deliver {
			return guarded(func(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error {
				tx, err := pool.Begin(ctx)
				if err != nil {
					return err
				}
				if outcome, err := g.ClaimTx(ctx, tx, c.ID); err != nil || outcome == txidem.Duplicate {
					return errors.Join(err, tx.Rollback(ctx))
				}
				if err := insert(ctx, tx, c); err != nil {
					w.open = append(w.open, tx)
					return err
				}
				return tx.Commit(ctx)
			})
		},
		says: []string{"not released to the pool: 1", "defer tx.Rollback"},
	},
}

// byHand remembers messages in a transaction of their own.
func byHand(order func(work, remember func() error) error) deliver {
	return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
		guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger"})
		if err != nil {
			return err
		}
		if seen, err := guard.Seen(ctx, id); err != nil || seen {
			return err
		}
		return order(func() error {
			_, err := pool.Exec(ctx, insertCharge, id)
			return err
		}, func() error { return guard.Remember(ctx, id) })
	}
}

// recorder is a test that fails on paper only.
type recorder struct {
	testing.TB
	failed []string
	logged []string
}

func (r *recorder) Helper()                   {}
func (r *recorder) Errorf(f string, a ...any) { r.failed = append(r.failed, fmt.Sprintf(f, a...)) }
func (r *recorder) Logf(f string, a ...any)   { r.logged = append(r.logged, fmt.Sprintf(f, a...)) }

// Break finds each of them, says where, and what to do.
func TestBreakFindsMistakes(t *testing.T) {
	t.Parallel()
	mistakes := maps.Clone(handlerMistakes)
	maps.Copy(mistakes, consumerMistakes)
	together(t, slices.Collect(maps.Keys(mistakes)), func(t *testing.T, name string) {
		mistakes[name].require(t)
	})
}

// require runs Break on the handler and checks its report.
func (m mistake) require(t *testing.T) {
	t.Helper()
	w := &world{pool: testdb.New(t).Pool(t)}
	effects := w.charges(t)
	if m.effects != nil {
		effects = m.effects(w, t)
	}
	r := &recorder{TB: t}
	txidemtest.Break(r, w.pool, m.deliver(w), effects)
	for _, tx := range w.open {
		_ = tx.Rollback(t.Context()) // gives the connection back, so that its pool ends
	}
	said := strings.Join(r.failed, "\n")
	t.Log(said)
	for _, want := range m.says {
		require.Contains(t, said, want)
	}
	if m.silent != "" {
		require.NotContains(t, said, m.silent)
	}
	if !slices.Contains(m.says, expectsProcessed) {
		require.NotContains(t, said, "txidem.Processed")
	}
}

package txidemtest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

// consumerMistakes are made around a handler: in its pool, the id and the ack.
var consumerMistakes = map[string]mistake{
	"a captured Guard": {
		deliver: func(w *world) deliver {
			return func(ctx context.Context, _ *pgxpool.Pool, id string) error { return wrap(insert)(ctx, w.pool, id) }
		},
		says: []string{"used the pool passed to Break instead"},
	},
	"an ack after the deadline": {
		deliver: func(*world) deliver {
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				err := wrap(insert)(ctx, pool, id)
				if errors.Is(err, context.DeadlineExceeded) {
					return nil // "the server will have done it"
				}
				return err
			}
		},
		says: []string{"acked without its effect", "arrived after the context was done", "returned nil although"},
	},
	"an ack after an error": {
		deliver: func(*world) deliver {
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				err := wrap(insert)(ctx, pool, id)
				if errors.Is(err, context.Canceled) {
					return nil // "we are shutting down"
				}
				return err
			}
		},
		says: []string{"acked without its effect", "context was done", "returned nil although"},
	},
	"an ack of a message in flight": {
		deliver: func(*world) deliver {
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				err := wrap(insert)(ctx, pool, id)
				if errors.Is(err, txidem.ErrInFlight) {
					return nil // "somebody else has it"
				}
				return err
			}
		},
		says: []string{"acked without its effect", "a duplicate was acked while `INSERT", "returned nil for txidem.ErrInFlight"},
	},
	"a Duplicate that is not looked at": {
		deliver: func(*world) deliver {
			return guarded(func(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error {
				return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
					if _, err := g.ClaimTx(ctx, tx, c.ID); err != nil {
						return err
					}
					return insert(ctx, tx, c)
				})
			})
		},
		says: []string{"a redelivery duplicated the effect", "the claim reported a duplicate", "what ClaimTx returns"},
	},
	"a memory of its own": {
		deliver: func(*world) deliver {
			var known sync.Map
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				if _, there := known.LoadOrStore(id, true); there {
					return nil
				}
				return wrap(insert)(ctx, pool, id)
			}
		},
		says: []string{"acked without its effect", "its redelivery skipped the work", "rely on the Guard"},
	},
	"a new id at each delivery": {
		deliver: func(*world) deliver {
			var deliveries atomic.Int64
			return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				return wrap(insert)(ctx, pool, fmt.Sprint(id, deliveries.Add(1)))
			}
		},
		says: []string{"a redelivery duplicated the effect", "changes between deliveries"},
	},
	"an empty id": {
		deliver: func(*world) deliver {
			return guarded(func(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, c charge) error {
				return txidem.Wrap(g, func(charge) string { return "" }, insert)(ctx, c)
			})
		},
		says: []string{"duplicated the effect with no fault injected", "an empty id", "Config.RequireID"},
	},
	"an empty id in a pipeline": {
		deliver: func(*world) deliver {
			return guarded(func(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, _ charge) error {
				return pipeline(ctx, g, pool, charge{})
			})
		},
		says: []string{"duplicated the effect with no fault injected", "an empty id", "Config.RequireID"},
	},
	"an id that messages share": {
		deliver: func(*world) deliver {
			return guarded(func(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, c charge) error {
				return txidem.Wrap(g, func(charge) string { return "alice" }, insert)(ctx, c)
			})
		},
		says: []string{"a second message was acked without an effect", "treated as a duplicate of the first"},
	},
	"a test that ends in deliver": {
		deliver: func(*world) deliver {
			return func(context.Context, *pgxpool.Pool, string) error {
				runtime.Goexit() // t.FailNow()
				return nil
			}
		},
		says:   []string{"failed with no fault injected: deliver did not return", "t.FailNow"},
		silent: "cause:",
	},
	"an error that stays": {
		deliver: func(*world) deliver {
			var deliveries atomic.Int64
			return wrap(func(ctx context.Context, tx pgx.Tx, c charge) error {
				if deliveries.Add(1) > 3 {
					return errors.New("the disk is full")
				}
				return insert(ctx, tx, c)
			})
		},
		says:   []string{"never acked in 20 deliveries: the disk is full"},
		silent: "cause:",
	},
}

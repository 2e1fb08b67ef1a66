package core

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// steps notes what a tracer was told: a line for each step when it ended, in the order in which they began.
type steps struct {
	mu    sync.Mutex
	lines []string
}

// stepKey is the key of the way to a step, such as "delivery/claim".
type stepKey struct{}

func pathOf(ctx context.Context) string {
	path, _ := ctx.Value(stepKey{}).(string)
	return path
}

func (s *steps) trace(ctx context.Context, step txidem.Step) (context.Context, func(txidem.Outcome, error)) {
	path := strings.TrimPrefix(pathOf(ctx)+"/"+string(step.Kind), "/")
	s.mu.Lock()
	defer s.mu.Unlock()
	at := len(s.lines)
	s.lines = append(s.lines, path+" has not ended")
	return context.WithValue(ctx, stepKey{}, path), func(outcome txidem.Outcome, err error) {
		result := outcome.String()
		if ended := s.lines[at] != path+" has not ended"; ended {
			result = "has ended again"
		}
		if err != nil {
			result = "error"
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lines[at] = path + " " + result
	}
}

// take returns what was noted since the last time.
func (s *steps) take() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := s.lines
	s.lines = nil
	return lines
}

var errNo = errors.New("no")

// Every way of delivering a message has its steps told, in their order and within each other, and the handler has the
// context of its own step.
func TestSteps(t *testing.T) {
	t.Parallel()
	var s steps
	w := fixture.New(t, func(c *txidem.Config) { c.Tracer = s.trace })
	db := stdlib.OpenDBFromPool(w.Pool)
	t.Cleanup(func() { _ = db.Close() })
	w.RequireOutcome(txidem.Processed, "known", w.OK)
	s.take()

	within := func(ctx context.Context) error {
		if path := pathOf(ctx); path != "delivery/handler" {
			return fmt.Errorf("the handler has the context of %q", path)
		}
		return nil
	}
	handle := func(ctx context.Context, _ pgx.Tx) error { return within(ctx) }
	id := func(id string) string { return id }
	outcome := func(_ txidem.Outcome, err error) error { return err }
	for name, tc := range map[string]struct {
		deliver func(ctx context.Context) error
		want    string
	}{
		"Process": {
			func(ctx context.Context) error { return outcome(w.Guard.Process(ctx, "process", handle)) },
			"delivery processed, delivery/claim none, delivery/handler none, delivery/commit none",
		},
		"a duplicate": {
			func(ctx context.Context) error { return outcome(w.Guard.Process(ctx, "known", handle)) },
			"delivery duplicate, delivery/claim duplicate",
		},
		"a failure": {
			func(ctx context.Context) error {
				_, err := w.Guard.Process(ctx, "failure", func(context.Context, pgx.Tx) error { return errNo })
				require.ErrorIs(t, err, errNo)
				return nil
			},
			"delivery error, delivery/claim none, delivery/handler error",
		},
		"a panic": {
			func(ctx context.Context) error {
				require.Panics(t, func() {
					_, _ = w.Guard.Process(ctx, "panic", func(context.Context, pgx.Tx) error { panic("no") })
				})
				return nil
			},
			"delivery error, delivery/claim none, delivery/handler error",
		},
		"Pipeline": {
			func(ctx context.Context) error {
				return outcome(w.Guard.Pipeline(ctx, "pipeline", func(ctx context.Context, b *pgx.Batch) error {
					b.Queue(`INSERT INTO biz (v) VALUES ('ok')`)
					return within(ctx)
				}))
			},
			"delivery processed, delivery/handler none, delivery/claim none, delivery/commit none",
		},
		"a pipeline with a callback": {
			func(ctx context.Context) error {
				return outcome(w.Guard.Pipeline(ctx, "callback", func(ctx context.Context, b *pgx.Batch) error {
					b.Queue(`SELECT 1`).QueryRow(func(row pgx.Row) error { return row.Scan(new(int)) })
					return within(ctx)
				}))
			},
			"delivery processed, delivery/handler none, delivery/claim none, delivery/handler none, delivery/commit none",
		},
		"a callback that panics": {
			func(ctx context.Context) error {
				require.Panics(t, func() {
					_, _ = w.Guard.Pipeline(ctx, "panic", func(_ context.Context, b *pgx.Batch) error {
						b.Queue(`SELECT 1`).QueryRow(func(pgx.Row) error { panic("no") })
						return nil
					})
				})
				return nil
			},
			"delivery error, delivery/handler none, delivery/claim none, delivery/handler error",
		},
		"a duplicate in a pipeline": {
			func(ctx context.Context) error {
				return outcome(w.Guard.Pipeline(ctx, "known", func(ctx context.Context, _ *pgx.Batch) error { return within(ctx) }))
			},
			"delivery duplicate, delivery/handler none, delivery/claim duplicate",
		},
		"a duplicate without an answer": {
			func(ctx context.Context) error {
				_, _, err := txidem.ProcessResult(ctx, w.Guard, "known", w.Charge)
				fixture.RequireResultError(t, err, "known")
				require.Equal(t, err, w.Events.Last().Err)
				return nil
			},
			"delivery error, delivery/claim duplicate",
		},
		"RunSQL": {
			func(ctx context.Context) error {
				return outcome(txidem.RunSQL(ctx, db, nil, w.Guard, "sql", func(ctx context.Context, _ *sql.Tx) error {
					return within(ctx)
				}))
			},
			"delivery processed, delivery/claim none, delivery/handler none, delivery/commit none",
		},
		"ProcessBatch": {
			func(ctx context.Context) error {
				results := w.Guard.ProcessBatch(ctx, []string{"known", "batch"}, func(ctx context.Context, _ pgx.Tx, _ []int) error {
					return within(ctx)
				})
				return errors.Join(results[0].Err, results[1].Err)
			},
			"delivery none, delivery/claim none, delivery/handler none, delivery/commit none",
		},
		"WrapLease": {
			func(ctx context.Context) error {
				return txidem.WrapLease(w.Guard, time.Minute, id, func(ctx context.Context, _ *txidem.Lease, _ string) error {
					return within(ctx)
				})(ctx, "lease")
			},
			"delivery processed, delivery/claim claimed, delivery/handler none",
		},
		"WrapSeen": {
			func(ctx context.Context) error {
				return txidem.WrapSeen(w.Guard, id, func(ctx context.Context, _ string) error { return within(ctx) })(ctx, "seen")
			},
			"delivery processed, delivery/claim none, delivery/handler none",
		},
		"ClaimTx": {
			func(ctx context.Context) error {
				return pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error { return outcome(w.Guard.ClaimTx(ctx, tx, "joined")) })
			},
			"claim claimed",
		},
		"Lease": {
			func(ctx context.Context) error {
				_, _, err := w.Guard.Lease(ctx, "leased", time.Minute)
				return err
			},
			"claim claimed",
		},
	} {
		require.NoError(t, tc.deliver(t.Context()), name)
		require.Equal(t, tc.want, strings.Join(s.take(), ", "), name)
	}
}

// pathTracer notes in which steps pgx sends something.
type pathTracer struct{ paths []string }

func (p *pathTracer) note(ctx context.Context) context.Context {
	if path := pathOf(ctx); !slices.Contains(p.paths, path) {
		p.paths = append(p.paths, path)
	}
	return ctx
}

func (p *pathTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return p.note(ctx)
}

func (p *pathTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return p.note(ctx)
}

func (*pathTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (*pathTracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (*pathTracer) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

// The tracers of pgx find the step in which a statement is sent.
func TestStepsHavePgxTracers(t *testing.T) {
	t.Parallel()
	var s steps
	var p pathTracer
	w := fixture.New(t, func(c *txidem.Config) { c.Tracer = s.trace }, func(c *pgxpool.Config) { c.ConnConfig.Tracer = &p })
	w.RequireOutcome(txidem.Processed, "m-1", w.OK)
	require.Equal(t, []string{"delivery/claim", "delivery/handler", "delivery/commit"}, p.paths)
}

// A COMMIT that is lost is looked for by another claim: with its answer the record is there, without it the handler runs
// again.
func TestStepsOfALostCommit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		lost pgproxy.Direction
		want []string
	}{
		"its answer": {pgproxy.ToClient, []string{
			"delivery processed", "delivery/claim none", "delivery/handler none", "delivery/commit error",
			"delivery/resolve processed", "delivery/resolve/claim processed",
		}},
		"all of it": {pgproxy.ToServer, []string{
			"delivery processed", "delivery/claim none", "delivery/handler none", "delivery/commit error",
			"delivery/resolve claimed", "delivery/resolve/claim none", "delivery/handler none", "delivery/commit none",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var s steps
			w := fixture.New(t)
			c := w.ThroughProxy(txidem.Config{Tracer: s.trace}, tc.lost)
			outcome, err := c.Guard.Process(t.Context(), "m-1", func(ctx context.Context, tx pgx.Tx) error {
				defer c.Armed.Store(w.Calls.Load() == 0)
				return w.OK(ctx, tx)
			})
			require.NoError(t, err)
			require.Equal(t, txidem.Processed, outcome)
			require.Equal(t, tc.want, s.take())
			w.RequireEffects(1)
		})
	}
}

// A record that has expired gives way to a second claim, and nothing has failed.
func TestStepsOverAnExpiredRecord(t *testing.T) {
	t.Parallel()
	var s steps
	w := fixture.New(t, fixture.Expiring, func(c *txidem.Config) { c.Tracer = s.trace })
	w.RequireOutcome(txidem.Processed, "m-1", w.OK)
	w.Age(2 * fixture.Retention)
	s.take()
	w.RequireOutcome(txidem.Processed, "m-1", w.OK)
	require.Equal(t, []string{
		"delivery processed", "delivery/claim none", "delivery/claim none", "delivery/handler none", "delivery/commit none",
	}, s.take())
	w.Age(2 * fixture.Retention)
	w.RequirePipeline(txidem.Processed, "m-1", w.QueueOne)
	require.Equal(t, []string{
		"delivery processed", "delivery/handler none", "delivery/claim none", "delivery/claim none", "delivery/commit none",
	}, s.take())
}

// poolThatLeaves is a pool that a delivery does not come back from.
type poolThatLeaves func()

func (leave poolThatLeaves) Acquire(context.Context) (*pgxpool.Conn, error) {
	leave()
	return nil, errNo
}

// A step ends also by the panic of something else than the handler.
func TestStepsEndWithoutAReturn(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(){"panic": func() { panic("no") }, "Goexit": runtime.Goexit} {
		var s steps
		g, err := txidem.New(poolThatLeaves(leave), &txidem.Config{Consumer: fixture.Consumer, Tracer: s.trace})
		require.NoError(t, err)
		var delivery sync.WaitGroup
		delivery.Go(func() {
			defer func() { _ = recover() }()
			_, _ = g.Process(t.Context(), "m-1", fixture.InsertRow)
		})
		delivery.Wait()
		require.Equal(t, []string{"delivery error", "delivery/claim error"}, s.take(), name)
	}
}

// A tracer may end its contexts with their steps: neither the answers of a pipeline that are on their way, nor the attempt
// that follows a dead connection, end with them.
func TestTracerEndsItsContexts(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	c := w.ThroughProxy(txidem.Config{Tracer: func(ctx context.Context, _ txidem.Step) (context.Context, func(txidem.Outcome, error)) {
		ctx, cancel := context.WithCancel(ctx)
		return ctx, func(txidem.Outcome, error) { cancel() }
	}}, pgproxy.ToServer)
	c.Armed.Store(true)
	outcome, err := c.Guard.Process(t.Context(), "m-1", w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
	for _, id := range []string{"m-2", "m-3"} {
		outcome, err = c.Guard.Pipeline(t.Context(), id, func(_ context.Context, b *pgx.Batch) error {
			w.Calls.Add(1)
			b.Queue(fixture.InsertOK)
			b.Queue(`SELECT repeat('x', 1000) FROM generate_series(1, 20000)`) // more than the client reads at once
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, txidem.Processed, outcome)
	}
	w.RequireCalls(3)
	w.RequireEffects(3)
}

// Whatever a tracer does, the delivery ends as it would without one.
func TestTracerChangesNoOutcome(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	t.Cleanup(func() { require.Zero(t, open.Load(), "steps without an end") })
	for name, tracer := range map[string]txidem.Tracer{
		"panics": func(context.Context, txidem.Step) (context.Context, func(txidem.Outcome, error)) { panic("no") },
		"panics at the end": func(ctx context.Context, _ txidem.Step) (context.Context, func(txidem.Outcome, error)) {
			return ctx, func(txidem.Outcome, error) { panic("no") }
		},
		"returns no context": func(context.Context, txidem.Step) (context.Context, func(txidem.Outcome, error)) {
			open.Add(1)
			return nil, func(txidem.Outcome, error) { open.Add(-1) }
		},
		"returns nothing": func(context.Context, txidem.Step) (context.Context, func(txidem.Outcome, error)) { return nil, nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, func(c *txidem.Config) { c.Tracer = tracer })
			w.RequireOutcome(txidem.Processed, "m-1", w.OK)
			w.RequireOutcome(txidem.Duplicate, "m-1", w.OK)
			w.RequireEffects(1)
		})
	}
}

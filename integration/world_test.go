package integration

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/integration/harness/tracing"
	"github.com/txidem/txidem-go/txidem"
)

// world is one test's database, pool and guard, and what its handler has done.
type world struct {
	t     *testing.T
	db    *testdb.DB
	pool  *pgxpool.Pool
	guard *txidem.Guard
	calls atomic.Int64
	told  deliveries
}

// deliveries collects what an observer was told.
type deliveries struct {
	mu  sync.Mutex
	all []txidem.DeliveryEvent
}

func (d *deliveries) observe(_ context.Context, delivery txidem.DeliveryEvent) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = append(d.all, delivery)
}

func (d *deliveries) list() []txidem.DeliveryEvent {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]txidem.DeliveryEvent(nil), d.all...)
}

// last returns what was told last.
func (d *deliveries) last() txidem.DeliveryEvent {
	all := d.list()
	return all[len(all)-1]
}

const consumer = "ledger"

// newWorld makes a world whose pool, guard and database are changed by the given funcs: func(*pgxpool.Config),
// func(*txidem.Config), func(*world).
func newWorld(t *testing.T, changes ...any) *world {
	t.Helper()
	w := &world{t: t, db: testdb.New(t)}
	cfg := &txidem.Config{Consumer: consumer, Observer: w.told.observe, Tracer: tracing.Watched(t)}
	var poolChanges []func(*pgxpool.Config)
	var further []func(*world)
	for _, change := range append(wayOf(t), changes...) {
		switch change := change.(type) {
		case func(*pgxpool.Config):
			poolChanges = append(poolChanges, change)
		case func(*txidem.Config):
			change(cfg)
		case everyGuard:
			change(cfg)
		case oneRole:
		case func(*world):
			further = append(further, change)
		default:
			t.Fatalf("newWorld: cannot apply a %T", change)
		}
	}
	w.pool = w.db.Pool(t, poolChanges...)
	for _, change := range further {
		change(w)
	}
	w.guard = newGuard(t, w.pool, cfg)
	return w
}

// everyGuard is a change of the configuration that a way makes to every guard of its tests.
type everyGuard func(*txidem.Config)

func newGuard(t *testing.T, pool *pgxpool.Pool, cfg *txidem.Config) *txidem.Guard {
	t.Helper()
	for _, change := range wayOf(t) {
		if change, ok := change.(everyGuard); ok {
			change(cfg)
		}
	}
	g, err := txidem.New(pool, cfg)
	require.NoError(t, err)
	return g
}

func conns(n int32) func(*pgxpool.Config) {
	return func(c *pgxpool.Config) { c.MaxConns = n }
}

func execMode(mode pgx.QueryExecMode) func(*pgxpool.Config) {
	return func(c *pgxpool.Config) { c.ConnConfig.DefaultQueryExecMode = mode }
}

func inFlightWait(d time.Duration) func(*txidem.Config) {
	return func(c *txidem.Config) { c.InFlightWait = d }
}

// ok is the ordinary handler: it inserts one row.
func (w *world) ok(ctx context.Context, tx pgx.Tx) error {
	w.calls.Add(1)
	_, err := tx.Exec(ctx, `INSERT INTO biz (v) VALUES ($1)`, "ok")
	return err
}

// process delivers a message to the ordinary handler.
func (w *world) process(id string) (txidem.Outcome, error) {
	return w.guard.Process(w.t.Context(), id, w.ok)
}

// redelivered delivers a message again while its claim has no answer in time, as on a busy machine with a short InFlightWait.
// Any other error stands, also that a copy is being processed.
func redelivered(deliver func() (txidem.Outcome, error)) (outcome txidem.Outcome, err error) {
	for range 10 {
		outcome, err = deliver()
		if !errors.Is(err, txidem.ErrInFlight) || !strings.Contains(err.Error(), "no answer to the claim") {
			break
		}
	}
	return outcome, err
}

// requireOutcome asserts the result of a delivery that nothing holds up.
func (w *world) requireOutcome(want txidem.Outcome, id string, fn txidem.Handler) {
	w.t.Helper()
	got, err := redelivered(func() (txidem.Outcome, error) { return w.guard.Process(w.t.Context(), id, fn) })
	require.NoError(w.t, err)
	require.Equal(w.t, want.String(), got.String())
}

// requireCalls asserts how often the counting handlers ran.
func (w *world) requireCalls(n int64) {
	w.t.Helper()
	require.Equal(w.t, n, w.calls.Load(), "handler calls")
}

// requireEffects asserts the invariant at the end of a test: as many records as effects, n of each.
func (w *world) requireEffects(n int) {
	w.t.Helper()
	require.Equal(w.t, n, w.count(`SELECT count(*) FROM biz`), "effects")
	require.Equal(w.t, n, w.count(`SELECT count(*) FROM txidem_messages`), "records")
	w.db.Invariant(w.t)
}

func (w *world) count(query string, args ...any) int {
	w.t.Helper()
	var n int
	// In the mode describe_exec a statement outside a transaction is described and executed by two messages, which PgBouncer
	// may give to two servers.
	require.NoError(w.t, w.pool.QueryRow(w.t.Context(), query, append([]any{pgx.QueryExecModeExec}, args...)...).Scan(&n))
	return n
}

func (w *world) exec(sql string, args ...any) {
	w.t.Helper()
	_, err := w.pool.Exec(w.t.Context(), sql, args...)
	require.NoError(w.t, err)
}

// waitForLockWaiters waits until n sessions of the database wait for a lock. It looks past the pool.
func (w *world) waitForLockWaiters(n int) {
	w.t.Helper()
	w.waitFor(`SELECT count(*) >= $1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`, n)
}

// waitFor waits until the query, which returns one boolean, says true.
func (w *world) waitFor(query string, args ...any) {
	w.t.Helper()
	await.Until(w.t, query, func() bool { return w.db.Holds(w.t, query, args...) })
}

// holder is a delivery that stays inside its handler until it is released.
type holder struct {
	inside  chan struct{} // closed when the handler runs
	release chan error    // what the handler is to return
	done    chan struct{}
	outcome txidem.Outcome
	err     error
}

// hold starts a delivery of id by g and returns when its handler has inserted its row.
func (w *world) hold(g *txidem.Guard, id string) *holder {
	w.t.Helper()
	h := &holder{inside: make(chan struct{}), release: make(chan error, 1), done: make(chan struct{})}
	handler := func(ctx context.Context, tx pgx.Tx) error {
		if err := w.ok(ctx, tx); err != nil {
			return err
		}
		close(h.inside)
		return <-h.release
	}
	go func() {
		defer close(h.done)
		h.outcome, h.err = redelivered(func() (txidem.Outcome, error) {
			return g.Process(context.WithoutCancel(w.t.Context()), id, handler)
		})
	}()
	select {
	case <-h.inside:
	case <-h.done:
		require.FailNow(w.t, "the holder's handler did not run", "%v %v", h.outcome, h.err)
	}
	return h
}

// end lets the handler return err and waits for the delivery.
func (h *holder) end(err error) {
	h.release <- err
	<-h.done
}

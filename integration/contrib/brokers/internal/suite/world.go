package suite

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// world is one scenario's queue and database.
type world struct {
	Queue
	t       *testing.T
	ordered bool
	pool    *pgxpool.Pool
	handle  Handler
	backoff txidem.Backoff

	concurrency int
	store       *deadletter.Store // nil selects the queue's dead-letter destination
}

func newWorld(t *testing.T, b Broker) *world {
	t.Helper()
	return newWorldOn(t, b, testdb.New(t).Pool(t), txidem.RetryPolicy{})
}

func newWorldOn(t *testing.T, b Broker, pool *pgxpool.Pool, retry txidem.RetryPolicy) *world {
	t.Helper()
	_, err := migrations.Apply(t.Context(), pool, &migrations.Config{Table: recordTable})
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "suite", Table: recordTable, RequireID: true, Retry: retry})
	require.NoError(t, err)
	w := &world{
		Queue: b.NewQueue(t), t: t, ordered: b.Ordered, pool: pool, concurrency: concurrency,
		handle: txidem.Wrap(guard, func(p Payment) string { return p.ID }, book),
	}
	if testing.Short() {
		w.backoff = txidem.Backoff{Initial: 10 * time.Millisecond, Max: 500 * time.Millisecond}
	}
	w.exec(`CREATE TABLE booked (position int GENERATED ALWAYS AS IDENTITY, id text)`)
	return w
}

func (w *world) exec(sql string) {
	w.t.Helper()
	_, err := w.pool.Exec(w.t.Context(), sql)
	require.NoError(w.t, err)
}

// until is await.Until for a condition that costs the broker or the database a request.
func (w *world) until(what string, reached func() bool) {
	w.t.Helper()
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	await.Until(w.t, what, func() bool {
		<-poll.C
		return reached()
	})
}

// drain waits until every message is settled. The time limit applies to each bit of progress.
func (w *world) drain() {
	w.t.Helper()
	for left := w.Left(); left > 0; {
		before := left
		w.until("fewer unsettled messages", func() bool {
			left = w.Left()
			return left < before
		})
	}
}

func (w *world) effects() []string {
	w.t.Helper()
	rows, err := w.pool.Query(w.t.Context(), `SELECT id FROM booked ORDER BY position`)
	require.NoError(w.t, err)
	all, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(w.t, err)
	return all
}

// requireEffects asserts exactly one effect for each id.
func (w *world) requireEffects(want []string) {
	w.t.Helper()
	if w.ordered {
		require.Equal(w.t, want, w.effects(), "effects, in order")
	} else {
		require.ElementsMatch(w.t, want, w.effects(), "effects")
	}
}

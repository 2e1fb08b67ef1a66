package suite

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// storeRetry retries a letter twice. Its id is in a header, and the first retry fails after committing the effect, so a change
// of identity would double it.
func storeRetry(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b).withStore()
	original := Raw{Body: []byte(`{ "note": "größer" }`), Headers: map[string]string{idHeader: "p-1", "Tenant": "north"}}
	w.Publish([]Raw{original})
	var calls atomic.Int64
	c := w.consume(func(ctx context.Context, p Payment) error {
		switch call := calls.Add(1); {
		case call <= giveUpAfter:
			return w.handle(ctx, Payment{ID: p.ID, Defect: failing})
		case call == giveUpAfter+1:
			return errors.Join(w.handle(ctx, p), errors.New("receipt not sent"))
		default:
			return w.handle(ctx, p)
		}
	})
	first := w.awaitStored(c, 1)[0]
	require.Equal(t, "p-1", first.MessageID)
	require.Equal(t, txidem.CauseExhausted, first.Cause)
	require.Equal(t, giveUpAfter, first.Attempts)
	require.Equal(t, "card declined", first.Error)
	require.Equal(t, original.Body, payload(first))
	require.Contains(t, string(first.Headers.Get("Tenant")), "north")
	require.Empty(t, w.effects())

	again := w.retryAll(c)
	require.Len(t, again, 1)
	want := first
	want.Error, want.Attempts, want.LastFailedAt = "receipt not sent", giveUpAfter+1, again[0].LastFailedAt
	require.Equal(t, want, again[0])
	w.requireEffects([]string{"p-1"})

	require.Empty(t, w.retryAll(c))
	require.NoError(t, c.stop())
	w.requireEffects([]string{"p-1"})
	require.EqualValues(t, giveUpAfter+2, calls.Load(), "calls of the handler")
	require.Zero(t, w.Left())
	require.Empty(t, w.DeadLetters(), "dead letters at the broker")
}

// storeCauses stores an undecodable body and a panic. Both survive a retry, and a fixed release then processes the second.
func storeCauses(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b).withStore()
	const broken = `{"id":`
	w.Publish(append([]Raw{{Body: []byte(broken)}}, payments(panicking, "1")...))
	c := w.consume(w.handle)
	requireBoth := func(letters []deadletter.Letter, retries int) {
		t.Helper()
		require.Len(t, letters, 2)
		byCause := map[txidem.Cause]deadletter.Letter{letters[0].Cause: letters[0], letters[1].Cause: letters[1]}
		undecodable, panicked := byCause[txidem.CauseUndecodable], byCause[txidem.CauseExhausted]
		require.Equal(t, broken, string(payload(undecodable)))
		require.Empty(t, undecodable.MessageID)
		require.Contains(t, undecodable.Error, "JSON")
		require.Equal(t, 1+retries, undecodable.Attempts)
		require.Contains(t, panicked.Error, "panicked: card declined")
		require.Contains(t, panicked.Error, "suite.book", "the stack")
		require.Equal(t, giveUpAfter+retries, panicked.Attempts)
	}
	requireBoth(w.awaitStored(c, 2), 0)
	requireBoth(w.retryAll(c), 1)
	require.NoError(t, c.stop())
	require.Empty(t, w.effects())

	fixed := w.consume(w.withoutDefect)
	left := w.retryAll(fixed)
	require.Len(t, left, 1)
	require.Equal(t, broken, string(payload(left[0])))
	w.requireEffects([]string{"1"})
}

// storeHalfCommitted retries a message whose handler committed by itself. The retry finds a duplicate, but the effect may be
// incomplete, so the letter stays.
func storeHalfCommitted(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b).withStore()
	w.Publish(slices.Concat(payments(committing, "0"), payments(none, ids(1, 4)...)))
	c := w.consume(w.handle)
	require.Equal(t, deadletter.CauseCommitted, w.awaitStored(c, 1)[0].Cause)
	left := w.retryAll(c)
	require.Len(t, left, 1)
	require.Contains(t, left[0].Error, "only part of its work")
	require.NoError(t, c.stop())
	w.requireEffects(ids(0, 4))
}

// withoutDefect is the handler of a fixed release.
func (w *world) withoutDefect(ctx context.Context, p Payment) error {
	return w.handle(ctx, Payment{ID: p.ID})
}

// storeOneConnection marks letters while a live message has the only slot. The guard, the store and the test share one
// connection.
func storeOneConnection(t *testing.T, b Broker) {
	t.Helper()
	pool := testdb.New(t).Pool(t, func(c *pgxpool.Config) { c.MaxConns = 1 })
	w := newWorldOn(t, b, pool, txidem.RetryPolicy{}).withStore()
	w.concurrency = 1
	dead, live := ids(0, 5), ids(5, 15)
	w.Publish(payments(permanent, dead...))
	var fixed atomic.Bool
	var running atomic.Int64
	blocked := NewCrowd(t, 1)
	c := w.consume(func(ctx context.Context, p Payment) error {
		defer running.Add(-1)
		assert.EqualValues(t, 1, running.Add(1), "concurrent calls of the handler")
		if !fixed.Load() {
			return w.handle(ctx, p)
		}
		blocked.Join()
		return w.withoutDefect(ctx, p)
	})
	w.awaitStored(c, len(dead))

	fixed.Store(true)
	w.Publish(payments(none, live...))
	blocked.Await()
	w.markAll()
	w.untilRunning(c, "a letter that the consumer has taken", func() (taken bool) {
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT bool_or(retry_starts > 0) FROM `+letterTable).Scan(&taken))
		return taken
	})
	blocked.Release()
	require.Empty(t, w.awaitRetries(c))
	w.awaitStored(c, 0)
	require.NoError(t, c.stop())
	require.ElementsMatch(t, slices.Concat(dead, live), w.effects())
}

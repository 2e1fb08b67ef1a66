package suite

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

const (
	// lossLimit is how many messages a bad release may dead-letter.
	lossLimit = 10

	// pastSearch is more failed attempts than it takes to hold consume.MaxSuspects messages.
	pastSearch = 250
)

// badRelease fails every message. Duplicates of a processed message are mixed in, and succeed without the handler.
func badRelease(d defect) func(*testing.T, Broker) {
	return func(t *testing.T, b Broker) {
		t.Helper()
		messages := need.Size(80, 1000)
		w := newWorld(t, b)
		w.backoff.Max = 20 * time.Millisecond
		require.NoError(t, w.handle(t.Context(), Payment{ID: "0"}))
		var published []string
		for chunk := range slices.Chunk(ids(1, messages+1), 3) {
			published = append(append(published, chunk...), "0")
		}
		w.Publish(payments(none, published...))

		bad := w.consume(func(ctx context.Context, p Payment) error { return w.handle(ctx, Payment{ID: p.ID, Defect: d}) })
		w.awaitFailures(bad, int64(max(pastSearch, giveUpAfter*messages)), lossLimit)
		require.ErrorContains(t, bad.health.Err(), "paused")
		require.Equal(t, 1, bad.count(txidem.ConsumerPaused, txidem.CauseHandler))
		require.NoError(t, bad.stop())

		fixed := w.consume(w.handle)
		lost := w.requireRest(fixed, messages+1)
		t.Logf("%d of %d dead-lettered; the fixed release processed the rest", lost, messages)
	}
}

// columnDropped breaks a running consumer, which resumes when the column is back.
func columnDropped(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	w.backoff.Max = 20 * time.Millisecond
	var repair atomic.Bool
	var previous atomic.Int64
	c := w.consume(func(ctx context.Context, p Payment) error {
		// Repair before an older message is retried. A repair between that and the next attempt may reorder the two.
		if id, _ := strconv.ParseInt(p.ID, 10, 64); id <= previous.Swap(id) && repair.CompareAndSwap(true, false) {
			_, err := w.pool.Exec(ctx, `ALTER TABLE booked RENAME payment TO id`)
			assert.NoError(t, err)
		}
		return w.handle(ctx, p)
	})
	w.Publish(payments(none, ids(0, 5)...))
	w.awaitSuccesses(c, 5)
	w.exec(`ALTER TABLE booked RENAME id TO payment`)
	w.Publish(payments(none, ids(5, 60)...))
	w.awaitFailures(c, pastSearch, lossLimit)
	require.ErrorContains(t, c.health.Err(), "42703")
	repair.Store(true)
	w.requireRest(c, 60)
}

// requireRest asserts one effect for each message but a few dead letters, and returns their number.
func (w *world) requireRest(c *consumer, messages int) int {
	w.t.Helper()
	w.drain()
	dead := w.deadIDs()
	require.LessOrEqual(w.t, len(dead), lossLimit, "dead letters")
	w.requireEffects(slices.DeleteFunc(ids(0, messages), func(id string) bool { return slices.Contains(dead, id) }))
	require.NoError(w.t, c.health.Err())
	return len(dead)
}

func (w *world) deadIDs() (all []string) {
	w.t.Helper()
	for _, letter := range w.DeadLetters() {
		var p Payment
		require.NoError(w.t, json.Unmarshal(letter.Body, &p))
		all = append(all, p.ID)
	}
	return all
}

// poisonRun puts twenty poison messages in a row between healthy ones.
func poisonRun(d defect) func(*testing.T, Broker) {
	return func(t *testing.T, b Broker) {
		t.Helper()
		w := newWorld(t, b)
		before, poison, after := ids(0, 10), ids(10, 30), ids(30, 50)
		w.Publish(slices.Concat(payments(none, before...), payments(d, poison...), payments(none, after...)))
		c := w.consume(w.handle)
		w.drain()
		require.ElementsMatch(t, poison, w.deadIDs())
		w.requireEffects(slices.Concat(before, after))
		require.NoError(t, c.health.Err())
	}
}

// replay has more poison messages than consume.MaxSuspects, with only duplicates between them.
func replay(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	require.NoError(t, w.handle(t.Context(), Payment{ID: "old"}))
	poison := ids(0, 42)
	var published []Raw
	for _, id := range poison {
		published = slices.Concat(published, payments(misuse, id), payments(none, "old"))
	}
	w.Publish(append(published, payments(none, ids(100, 120)...)...))
	c := w.consume(w.handle)
	w.drain()
	require.ElementsMatch(t, poison, w.deadIDs())
	w.requireEffects(append([]string{"old"}, ids(100, 120)...))
	require.NoError(t, c.health.Err())
}

package suite

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// pastLimits is more failed attempts than GiveUpAfter and the queue's delivery limit allow the messages being handled.
const pastLimits = 6 * concurrency

const recordTable = "suite_records"

// outage stops PostgreSQL midway. The full run has the default Backoff and RetryPolicy.
func outage(t *testing.T, b Broker) {
	t.Helper()
	messages, downtime := need.Size(100, 2000), time.Duration(need.Size(3, 180))*time.Second
	server := testdb.StartLocal(t, nil)
	pool, err := pgxpool.New(t.Context(), server.DSN())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	w := newWorldOn(t, b, pool, txidem.RetryPolicy{MaxTime: time.Duration(need.Size(50, 0)) * time.Millisecond})
	w.Publish(payments(none, withDuplicates(ids(0, messages))...))

	stopped := make(chan struct{})
	c := w.consume(w.blockFrom(messages*3/4, stopped))
	w.awaitSuccesses(c, messages*6/10)
	server.Kill()
	close(stopped)
	for start := time.Now(); time.Since(start) < downtime || c.failed.Load() <= 2*giveUpAfter; {
		w.awaitFailures(c, 1, 0)
	}
	require.ErrorContains(t, c.health.Err(), "paused")
	require.Equal(t, 1, strings.Count(c.logged(), "consumer paused"))

	before := int(c.succeeded.Load())
	require.NoError(t, server.Restart(t.Context()))
	restarted := time.Now()
	w.awaitSuccesses(c, before+2*concurrency) // more than the held messages
	resumed := time.Since(restarted)
	require.Less(t, resumed, 15*time.Second, "time to resume")
	w.requireRecovered(c, messages)
	require.Equal(t, 1, strings.Count(c.logged(), "consumer resumed"))
	t.Logf("%d messages and 30 %% duplicates, down for %s: no dead letters, every effect once, resumed after %.1f s",
		messages, downtime, resumed.Seconds())
}

// blockFrom keeps a fast consumer from finishing before the server has stopped.
func (w *world) blockFrom(id int, until <-chan struct{}) Handler {
	return func(ctx context.Context, p Payment) error {
		if n, _ := strconv.Atoi(p.ID); n >= id {
			select {
			case <-until:
			case <-w.t.Context().Done():
			}
		}
		return w.handle(ctx, p)
	}
}

func (w *world) requireRecovered(c *consumer, messages int) {
	w.t.Helper()
	w.drain()
	require.Empty(w.t, w.DeadLetters())
	w.requireEffects(ids(0, messages))
	require.NoError(w.t, c.health.Err())
	require.Zero(w.t, c.count(txidem.MessageRetried, ""), "failures that counted")
	require.NoError(w.t, c.stop())
}

// recordTableMissing also restarts the consumer during the pause.
func recordTableMissing(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	w.backoff.Max = 50 * time.Millisecond
	w.exec(`ALTER TABLE ` + recordTable + ` RENAME TO hidden`)
	w.Publish(payments(none, ids(0, 20)...))
	c := w.consume(w.handle)
	w.awaitFailures(c, pastLimits, 0)
	require.NoError(t, c.stop())
	require.Zero(t, c.count(txidem.ConsumerResumed, ""))

	c = w.consume(w.handle)
	w.awaitFailures(c, pastLimits, 0)
	require.ErrorIs(t, c.health.Err(), txidem.ErrNoTable)
	w.exec(`ALTER TABLE hidden RENAME TO ` + recordTable)
	w.requireRecovered(c, 20)
}

// backlog pauses in front of 100 MB of messages, and compares the heap and the goroutines with those before the start.
func backlog(t *testing.T, b Broker) {
	t.Helper()
	need.FullRun(t)
	const messages = 100_000
	w := newWorld(t, b)
	w.exec(`ALTER TABLE ` + recordTable + ` RENAME TO hidden`)
	for chunk := range slices.Chunk(ids(0, messages), 1000) {
		padded := payments(none, chunk...)
		for i := range padded {
			padded[i].Body = append(padded[i].Body, bytes.Repeat([]byte(" "), 1000)...)
		}
		w.Publish(padded)
	}
	heap, goroutines := liveHeap(), runtime.NumGoroutine()
	c := w.consume(w.handle)
	await.Until(t, "failed attempts", func() bool { return c.failed.Load() >= pastLimits })
	heap, goroutines = liveHeap()-heap, runtime.NumGoroutine()-goroutines
	require.Less(t, heap, 32.0, "MB of heap")
	require.Less(t, goroutines, 100, "goroutines")
	require.ErrorIs(t, c.health.Err(), txidem.ErrNoTable)
	require.Equal(t, messages, w.Left())
	t.Logf("paused with a backlog of %d: %+.1f MB of heap, %+d goroutines", messages, heap, goroutines)
}

// liveHeap is in MB.
func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // empties the sync.Pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / 1e6
}

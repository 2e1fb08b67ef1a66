package test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

// Not parallel: it measures the heap.
func TestThousandsOfFailingEntries(t *testing.T) {
	failing, size := need.Size(2500, 10_000), 8<<10
	q := newQueue(t, "--appendonly", "no")
	q.fill(failing, strings.Repeat("x", size))
	q.fill(100, "{}")
	before := liveHeap()
	var fixed atomic.Bool
	handle, succeeded := counted(succeed)
	q.consume(func(ctx context.Context, msg redis.XMessage) error {
		if msg.Values["data"] != "{}" && !fixed.Load() {
			return errors.New("not yet")
		}
		return handle(ctx, msg)
	}, redistx.Config{Concurrency: 8})
	await.Until(t, "the healthy entries", func() bool { return succeeded.Load() >= 100 })
	require.Less(t, liveHeap()-before, int64(failing*size/2))
	fixed.Store(true)
	q.settled()
	require.GreaterOrEqual(t, succeeded.Load(), int32(failing+100))
	require.Empty(t, q.letters())
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// Neither source waits for the other: 500 blocking reads of the drained stream would outlast the test.
func TestNewAndAbandonedEntriesTakeTurns(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "--appendfsync", "no")
	q.fill(500, "abandoned")
	q.abandonAll()
	q.publish("new")
	var calls, position atomic.Int32
	q.consume(func(_ context.Context, msg redis.XMessage) error {
		if n := calls.Add(1); msg.Values["data"] == "new" {
			position.Store(n)
		}
		return nil
	}, redistx.Config{MinIdle: time.Hour})
	q.settled()
	require.Less(t, position.Load(), int32(10))
}

// Entries that wait in Redis keep their delivery count, and a delay that is longer than MinIdle.
func TestBackoffOfEntriesWaitingInRedis(t *testing.T) {
	t.Parallel()
	const entries, shortest = 300, 2 * minIdle
	q := newQueue(t, "--appendfsync", "no")
	q.fill(entries, "{}")
	attempts := map[string][]time.Time{}
	stop := q.consume(func(_ context.Context, msg redis.XMessage) error {
		attempts[msg.ID] = append(attempts[msg.ID], time.Now())
		return errors.New("not yet")
	}, redistx.Config{GiveUpAfter: 2, Backoff: txidem.Backoff{Initial: 2 * shortest}})
	q.settled()
	require.NoError(t, stop())
	require.Len(t, q.letters(), entries)
	for _, times := range attempts {
		require.Len(t, times, 2)
		require.Greater(t, times[1].Sub(times[0]), shortest-10*time.Millisecond) // Redis rounds to milliseconds
	}
}

package test

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// taken counts the records of partition 0 that the consumer has taken from its client, and those of one fetch that the
// client may discard when the partition is paused.
type taken struct{ atomic.Int32 }

func (n *taken) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if polled && r.Partition == 0 {
		n.Add(1)
	}
}

// While a handler is slow, no more of its partition is held in memory than so many bytes.
func TestLargeRecords(t *testing.T) {
	t.Parallel()
	const records = 60
	q := newTopic(t, 2)
	for range records {
		q.publish(0, noise(100_000))
	}
	var n taken
	var j journal
	finish := make(chan struct{})
	q.consume(func(ctx context.Context, r *kgo.Record) error {
		if r.Partition == 0 {
			happens(t, finish)
		}
		return j.handle(ctx, r)
	}, kafkatx.Config{Concurrency: 2}, kgo.WithHooks(&n), kgo.FetchMaxPartitionBytes(1<<19))
	for i := range records { // each is fetched together with what there is of partition 0
		q.publish(1, "{}")
		await.Until(t, "the other partition", func() bool { return len(j.of(1)) > i })
	}
	q.awaitCommitted(1, records)
	require.Positive(t, n.Load())
	require.Less(t, n.Load(), int32(records/2))
	close(finish)
	q.awaitCommitted(0, records)
}

// noise does not shrink when it is compressed.
func noise(size int) string {
	value := make([]byte, size)
	_, _ = rand.Read(value)
	return string(value)
}

// drainTime returns how long partition 0 takes for 1000 records of 10 kB, with a handler that needs a millisecond.
func drainTime(t *testing.T, partitions int32) time.Duration {
	t.Helper()
	const records = 1000
	q := newTopic(t, partitions)
	values := make([]string, records)
	for i := range values {
		values[i] = noise(10_000)
	}
	q.publish(0, values...)
	var began time.Time
	took := make(chan time.Duration, 1)
	q.consume(func(_ context.Context, r *kgo.Record) error {
		time.Sleep(time.Millisecond)
		switch r.Offset {
		case 0:
			began = time.Now()
		case records - 1:
			took <- time.Since(began)
		}
		return nil
	}, kafkatx.Config{})
	return await.Receive(t, "the last record", took)
}

// A fetch that waits for an idle partition does not starve a busy one.
func TestIdlePartition(t *testing.T) {
	t.Parallel()
	alone, withIdle := drainTime(t, 1), drainTime(t, 2)
	t.Logf("%s alone, %s next to an idle partition", alone, withIdle)
	require.Less(t, withIdle, 5*alone)
}

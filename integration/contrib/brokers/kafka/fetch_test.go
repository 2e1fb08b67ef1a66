package test

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
)

// taken counts the records of partition 0 that the consumer has taken from its client.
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
		value := make([]byte, 100_000)
		_, _ = rand.Read(value) // so that it stays large when it is compressed
		q.publish(0, string(value))
	}
	var n taken
	finish := make(chan struct{})
	q.consume(func(_ context.Context, r *kgo.Record) error {
		if r.Partition == 0 {
			happens(t, finish)
		}
		return nil
	}, kafkatx.Config{Concurrency: 2}, kgo.WithHooks(&n))
	for i := range records { // each is fetched together with what there is of partition 0
		q.publish(1, "{}")
		q.awaitCommitted(1, i+1)
	}
	require.Positive(t, n.Load())
	require.Less(t, n.Load(), int32(records/2))
	close(finish)
	q.awaitCommitted(0, records)
}

package test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func TestPoisonRunsOnSeveralPartitions(t *testing.T) {
	t.Parallel()
	const partitions, poison = 6, 20
	q := newTopic(t, partitions)
	for partition := range int32(partitions) {
		q.publish(partition, append(slices.Repeat([]string{"poison"}, poison), "healthy")...)
	}
	q.consume(func(_ context.Context, r *kgo.Record) error {
		if string(r.Value) == "poison" {
			return txidem.ErrTxControl
		}
		return nil
	}, kafkatx.Config{Backoff: quick})
	for partition := range int32(partitions) {
		q.awaitCommitted(partition, poison+1)
	}
	require.Len(t, q.letters(), partitions*poison)
}

func TestFirstBatchOfAnOutagePauses(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, numbers(30)...)
	var health txidem.Health
	var calls atomic.Int64
	afterFirst := make(chan error, 1)
	q.consumeBatches(func(_ context.Context, batch []*kgo.Record) []txidem.Result {
		if calls.Add(1) == 2 {
			afterFirst <- health.Err()
		}
		return slices.Repeat([]txidem.Result{{Err: txidem.ErrNoTable}}, len(batch))
	}, kafkatx.Config{Backoff: quick, Health: &health})
	require.ErrorIs(t, await.Receive(t, "a second attempt", afterFirst), txidem.ErrNoTable)
}

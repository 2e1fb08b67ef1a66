package test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// journal remembers the values with which a handler was called.
type journal struct {
	mu    sync.Mutex
	calls map[int32][]string // by partition
}

func (j *journal) add(r *kgo.Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.calls == nil {
		j.calls = map[int32][]string{}
	}
	j.calls[r.Partition] = append(j.calls[r.Partition], string(r.Value))
}

// handle is a handler that dead-letters the value "refused" and accepts the others.
func (j *journal) handle(ctx context.Context, r *kgo.Record) error {
	j.add(r)
	if string(r.Value) == "refused" {
		return refuse(ctx, r)
	}
	return nil
}

func (j *journal) of(partition int32) []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.calls[partition])
}

// A record that fails holds up those behind it in its partition, and no others. It is retried after a delay.
func TestOrder(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 2)
	q.publish(0, "a", "b", "c")
	var j journal
	var b flaky.Handler[*kgo.Record]
	var first sync.Once
	q.consume(func(ctx context.Context, r *kgo.Record) error {
		j.add(r)
		if string(r.Value) != "b" {
			return nil
		}
		first.Do(func() {
			q.publish(1, "x", "y")
			q.awaitCommitted(1, 2)
		})
		return b.Handle(ctx, r)
	}, kafkatx.Config{Concurrency: 2})
	q.awaitCommitted(0, 3)
	require.Equal(t, []string{"a", "b", "b", "b", "c"}, j.of(0))
	b.RequireBackoff(t)
	require.Equal(t, []string{"x", "y"}, j.of(1))
	require.Empty(t, q.letters())
}

// The offset goes up to the first record that failed, while those behind it are processed. They are not called again.
func TestBatch(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, numbers(10)...)
	repaired := make(chan struct{})
	var j journal
	handle := func(_ context.Context, records []*kgo.Record) []txidem.Result {
		results := make([]txidem.Result, len(records))
		for i, r := range records {
			j.add(r)
			select {
			case <-repaired:
			default:
				if string(r.Value) == "4" {
					results[i].Err = errors.New("not yet")
				}
			}
		}
		return results
	}
	q.consumeBatches(handle, kafkatx.Config{BatchSize: 5})
	q.awaitCommitted(0, 4)
	await.Until(t, "a second try", func() bool { return len(j.of(0)) > 5 })
	require.Equal(t, 4, q.committed(0))
	close(repaired)
	q.awaitCommitted(0, 10)
	require.Equal(t, numbers(10), slices.Compact(j.of(0)))
}

// A record that stops its whole batch, here by a panic, is found and parked alone.
func TestBatchPanic(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, numbers(8)...)
	q.consumeBatches(kafkatx.JSONBatch(func(_ context.Context, values []int) []txidem.Result {
		if slices.Contains(values, 3) {
			panic(3)
		}
		return make([]txidem.Result, len(values))
	}), kafkatx.Config{GiveUpAfter: 1, Backoff: quick})
	q.awaitCommitted(0, 8)
	letters := q.letters()
	require.Len(t, letters, 1)
	require.Equal(t, "3", string(letters[0].Value))
}

// A handler that returns too few results has processed nothing.
func TestBatchWithoutResults(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "1", "no number")
	handle := func(context.Context, []int) []txidem.Result { return nil }
	q.consumeBatches(kafkatx.JSONBatch(handle), kafkatx.Config{GiveUpAfter: 1, Backoff: quick})
	q.awaitCommitted(0, 2)
	require.Len(t, q.letters(), 2)
}

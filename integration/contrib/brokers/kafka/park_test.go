package test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func refuse(context.Context, *kgo.Record) error {
	return txidem.Permanent(errors.New("no such account"))
}

func headers(r *kgo.Record) map[string]string {
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	return headers
}

// What no further try helps is stored with its reason, and the partition goes on.
func TestPark(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 2)
	q.publish(1, `{}`)
	record := &kgo.Record{
		Topic: q.name, Partition: 1, Key: []byte("acme"), Value: []byte(`{"cents": "many"}`),
		Headers: []kgo.RecordHeader{{Key: "Tenant", Value: []byte("acme")}},
	}
	require.NoError(t, q.client.ProduceSync(t.Context(), record).FirstErr())
	q.publish(1, `{}`)
	q.consume(kafkatx.JSON(func(context.Context, struct{ Cents int }) error { return nil }), kafkatx.Config{})
	q.awaitCommitted(1, 3)

	letters := q.letters()
	require.Len(t, letters, 1)
	require.Equal(t, record.Key, letters[0].Key)
	require.Equal(t, record.Value, letters[0].Value)
	got := headers(letters[0])
	require.Contains(t, got[kafkatx.HeaderError], "read the value as JSON")
	delete(got, kafkatx.HeaderError)
	require.Equal(t, map[string]string{
		"Tenant": "acme", kafkatx.HeaderTopic: q.name, kafkatx.HeaderPartition: "1", kafkatx.HeaderOffset: "1",
		kafkatx.HeaderGroup: q.name,
	}, got)
}

// A record that goes on to fail, by panics too, is parked after so many tries.
func TestGiveUp(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]kafkatx.Handler{
		"error":  func(context.Context, *kgo.Record) error { return errors.New("still broken") },
		"long":   func(context.Context, *kgo.Record) error { return errors.New(strings.Repeat("broken", 1<<20)) },
		"panic":  func(context.Context, *kgo.Record) error { panic("still broken") },
		"goexit": func(context.Context, *kgo.Record) error { runtime.Goexit(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, 1)
			q.publish(0, "{}")
			var calls atomic.Int32
			q.consume(func(ctx context.Context, r *kgo.Record) error {
				calls.Add(1)
				return fail(ctx, r)
			}, kafkatx.Config{GiveUpAfter: 2})
			q.awaitCommitted(0, 1)
			require.Len(t, q.letters(), 1)
			require.EqualValues(t, 2, calls.Load())
		})
	}
}

// While dead letters cannot be stored the offset does not pass the record.
func TestDeadLetterTopicIsAway(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	var calls atomic.Int32
	q.consume(func(ctx context.Context, r *kgo.Record) error {
		if string(r.Value) == "fine" {
			return nil
		}
		calls.Add(1)
		return refuse(ctx, r)
	}, kafkatx.Config{})
	q.publish(0, "fine")
	q.awaitCommitted(0, 1)
	_, err := q.admin.DeleteTopic(t.Context(), q.dead)
	require.NoError(t, err)
	q.publish(0, "refused", "fine")
	await.Until(t, "two tries", func() bool { return calls.Load() >= 2 })
	require.Equal(t, 1, q.committed(0))
	q.create(q.dead, 1)
	q.awaitCommitted(0, 3)
	require.Len(t, q.letters(), 1)
}

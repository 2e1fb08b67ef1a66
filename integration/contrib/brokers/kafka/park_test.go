package test

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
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
	require.Contains(t, got[kafkatx.HeaderError], "read the body as JSON")
	delete(got, kafkatx.HeaderError)
	require.Equal(t, map[string]string{
		"Tenant": "acme", kafkatx.HeaderTopic: q.name, kafkatx.HeaderPartition: "1", kafkatx.HeaderOffset: "1",
		kafkatx.HeaderGroup: q.name, kafkatx.HeaderTimestamp: strconv.FormatInt(record.Timestamp.UnixMilli(), 10),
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
			}, kafkatx.Config{GiveUpAfter: 2, Backoff: quick})
			q.awaitCommitted(0, 1)
			require.Len(t, q.letters(), 1)
			require.EqualValues(t, 2, calls.Load())
		})
	}
}

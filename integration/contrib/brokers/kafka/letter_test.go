package test

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func (q *topic) source(name string) string { return "kafka:" + name + "/" + q.name }

// The format is stored in users' databases, so it cannot change.
func TestLetterFormat(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 2), letterbox.New(t)
	q.publish(1, "fine")
	r := &kgo.Record{
		Topic: q.name, Partition: 1, Key: []byte("acme"), Value: []byte("refused"), Timestamp: time.UnixMilli(1_700_000_000_123),
		Headers: []kgo.RecordHeader{{Key: "Tenant", Value: []byte("acme")}},
	}
	q.produce(r)
	q.consume(new(journal).handle, kafkatx.Config{DeadLetterStore: s.Store})
	q.awaitCommitted(1, 2)

	l, id := s.Only(), metadata(t, q.client, q.name).TopicID
	require.Equal(t, "kafka:"+q.name+"/"+q.name, l.Source)
	require.Equal(t, "1/1@"+base64.RawURLEncoding.EncodeToString(id[:]), l.Ref)
	require.Equal(t, []string{"acme", "refused"}, []string{string(l.Key), string(l.Body)})
	require.Equal(t, letterbox.Fields("Tenant", "acme"), l.Headers)
	require.Equal(t, letterbox.Fields("partition", "1", "offset", "1", "timestamp", "2023-11-14T22:13:20.123Z", "timestamp-type", "CreateTime",
		"leader-epoch", "0", "producer-id", fmt.Sprint(r.ProducerID), "producer-epoch", "0"), l.Properties)
	require.Empty(t, q.letters())
}

func oddRecords(topic string) []*kgo.Record {
	binary := []byte("\x00\xff'\\")
	return []*kgo.Record{
		{Topic: topic, Partition: 1},
		{Topic: topic, Partition: 1, Key: []byte{}, Value: []byte{}, Timestamp: time.UnixMilli(0)},
		{Topic: topic, Partition: 1, Key: binary, Value: binary, Headers: []kgo.RecordHeader{
			{Key: "tag", Value: []byte("b")},
			{Key: "nil"},
			{Key: "tag", Value: []byte("a")},
			{Key: "", Value: []byte{}},
			{Key: string(binary), Value: binary},
			{Key: kafkatx.HeaderError, Value: []byte("earlier")},
		}},
	}
}

// describe prints what a retry has to restore. It distinguishes nil from empty.
func describe(r *kgo.Record) string {
	rest := *r
	rest.Attrs, rest.Context = kgo.RecordAttrs{}, nil
	return fmt.Sprintf("%#v, timestamp type %d", rest, r.Attrs.TimestampType())
}

func TestRetryRestoresTheRecord(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, consume mode) {
		t.Helper()
		q, s := newTopic(t, 1), letterbox.New(t)
		appended := q.name + ".appended"
		q.create(appended, 2, "message.timestamp.type=LogAppendTime")
		created := q.name + ".created"
		q.create(created, 2)
		q.produce(append(oddRecords(appended), oddRecords(created)...)...)
		first, retried := make(chan string, 6), make(chan string, 6)
		var fixed atomic.Bool
		consume(q, func(ctx context.Context, r *kgo.Record) error {
			if fixed.Load() {
				retried <- describe(r)
				return r.Context.Err()
			}
			first <- describe(r)
			clear(r.Value)
			r.Offset, r.Headers = 99, nil
			return refuse(ctx, r)
		}, s, kgo.ConsumeTopics(appended, created))
		s.Await(6)
		fixed.Store(true)
		s.RetryAll()
		require.Empty(t, s.Letters())
		var want, got []string
		for range 6 {
			want, got = append(want, <-first), append(got, <-retried)
		}
		require.ElementsMatch(t, want, got)
	})
}

func TestRetryOfCommittedEffectIsADuplicate(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	var effects, calls atomic.Int32
	position := func(r *kgo.Record) string { return fmt.Sprint(r.Topic, r.Partition, r.Offset, r.Timestamp) }
	handle := txidem.Wrap(s.Guard, position, func(context.Context, pgx.Tx, *kgo.Record) error { effects.Add(1); return nil })
	q.publish(0, "a")
	q.consume(func(ctx context.Context, r *kgo.Record) error {
		if err := handle(ctx, r); err != nil || calls.Add(1) > 1 {
			return err
		}
		return refuse(ctx, r)
	}, kafkatx.Config{DeadLetterStore: s.Store})
	s.Await(1)
	s.RetryAll()
	require.Empty(t, s.Letters())
	require.Equal(t, []int32{2, 1}, []int32{calls.Load(), effects.Load()})
}

func TestLettersOfABatchHaveTheirIDs(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	q.publish(0, `"a"`, `"bad"`, `undecodable`, `"c"`)
	var fixed atomic.Bool
	id := func(m string) string { return m }
	q.consumeBatches(kafkatx.JSONBatch(txidem.WrapBatch(s.Guard, id, func(ctx context.Context, _ pgx.Tx, fresh []string) error {
		if slices.Contains(fresh, "bad") && !fixed.Load() {
			return refuse(ctx, nil)
		}
		return nil
	})), kafkatx.Config{DeadLetterStore: s.Store})
	q.awaitCommitted(0, 4)
	letters := s.Letters()
	require.Len(t, letters, 2)
	require.Equal(t, []string{"bad", ""}, []string{letters[0].MessageID, letters[1].MessageID})

	fixed.Store(true)
	s.RetryAll()
	require.Equal(t, txidem.CauseUndecodable, s.Only().Cause)
}

// A re-created topic repeats even the timestamp and the producer of a record.
func TestOneLetterPerRecord(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	sent := time.Now()
	publish := func() {
		r := &kgo.Record{Topic: q.name, Value: []byte("refused"), Timestamp: sent}
		require.NoError(t, q.newClient(kgo.DisableIdempotentWrite()).ProduceSync(t.Context(), r).FirstErr())
	}
	deliver := func() {
		var j journal
		stop := q.consume(j.handle, kafkatx.Config{DeadLetterStore: s.Store})
		await.Until(t, "a delivery", func() bool { return len(j.of(0)) == 1 })
		require.NoError(t, stop())
	}
	publish()
	deliver()
	q.commit(0, "")
	deliver()
	require.Len(t, s.Letters(), 1, "after a redelivery")

	q.recreate(q.name)
	publish()
	deliver()
	require.Len(t, s.Letters(), 2, "after the offset was reused")
}

func TestLetterStoredByHand(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	const now = "2030-03-17T17:46:40Z"
	for ref, properties := range map[string]deadletter.Fields{
		"none":         nil,
		"no offset":    letterbox.Fields("partition", "3", "timestamp", now),
		"no timestamp": letterbox.Fields("partition", "3", "offset", "7"),
		"overflow":     letterbox.Fields("partition", "4294967299", "offset", "7", "timestamp", now),
		"enough":       letterbox.Fields("partition", "3", "offset", "7", "timestamp", now),
	} {
		l := deadletter.Letter{Source: q.source(q.name), Ref: ref, Body: []byte(ref), Properties: properties}
		require.NoError(t, s.Put(t.Context(), l))
	}
	var j journal
	q.consume(j.handle, kafkatx.Config{DeadLetterStore: s.Store})
	s.RetryAll()
	require.Equal(t, []string{"enough"}, j.of(3))
	require.Len(t, s.Letters(), 4)
	for _, l := range s.Letters() {
		require.Contains(t, l.Error, "lacks a valid partition, offset or timestamp")
	}
}

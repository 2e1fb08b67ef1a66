package test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// sendBack follows the README.
func (q *topic) sendBack(letter *kgo.Record) {
	q.t.Helper()
	h := headers(letter)
	millis, err := strconv.ParseInt(h[kafkatx.HeaderTimestamp], 10, 64)
	require.NoError(q.t, err)
	q.produce(&kgo.Record{
		Topic: h[kafkatx.HeaderTopic], Timestamp: time.UnixMilli(millis),
		Key: letter.Key, Value: letter.Value, Headers: letter.Headers,
	})
}

func TestTombstone(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.produce(&kgo.Record{Topic: q.name, Key: []byte("acme")})
	q.consume(kafkatx.JSON(func(context.Context, struct{}) error { return nil }), kafkatx.Config{})
	q.awaitCommitted(0, 1)
	letters := q.letters()
	require.Len(t, letters, 1)
	require.Nil(t, letters[0].Value)
	require.Contains(t, headers(letters[0])[kafkatx.HeaderError], "tombstone")
}

func TestCompactedDeadLetterTopic(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	for _, policy := range []string{"cleanup.policy=compact", "cleanup.policy=compact,delete"} {
		q.recreate(q.dead, policy)
		require.ErrorContains(t, q.start(refuse)(), policy)
	}
}

func TestExpiringDeadLetterTopic(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.recreate(q.dead, "retention.ms=60000", "retention.bytes=1000")
	q.consume(refuse, kafkatx.Config{})
	q.awaitLog("(?s)retention.ms=60000.*retention.bytes=1000")
}

func TestDefaultProduceTopicIsIgnored(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.create(q.dead+".other", 1)
	q.publish(0, "a")
	q.consume(refuse, kafkatx.Config{}, kgo.DefaultProduceTopic(q.dead+".other"), kgo.DefaultProduceTopicAlways())
	q.awaitCommitted(0, 1)
	require.Len(t, q.letters(), 1)
}

// Retries, dead letters and round trips have the original record, and headers do not pile up.
func TestHandlerModifiesRecord(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	original := &kgo.Record{
		Topic: q.name, Key: []byte("key"), Value: []byte("value"), Timestamp: time.Now().Add(-time.Hour),
		Headers: []kgo.RecordHeader{{Key: "Via", Value: []byte{0xff}}, {Key: "Via"}},
	}
	q.produce(original)
	var j journal
	q.consume(func(_ context.Context, r *kgo.Record) error {
		j.add(r)
		r.Key[0], r.Value[0], r.Headers[0].Value[0], r.Headers[1].Key = 'X', 'X', 'X', "X"
		return errors.New("declined")
	}, kafkatx.Config{GiveUpAfter: 2, Backoff: quick})
	for round := range 3 {
		q.awaitCommitted(0, round+1)
		require.Equal(t, slices.Repeat([]string{"value"}, 2*(round+1)), j.of(0))
		letter := q.letters()[round]
		require.Equal(t, [][]byte{original.Key, original.Value}, [][]byte{letter.Key, letter.Value})
		require.Equal(t, original.Headers, letter.Headers[:2])
		require.Len(t, letter.Headers, 2+6)
		require.Equal(t, strconv.FormatInt(original.Timestamp.UnixMilli(), 10), headers(letter)[kafkatx.HeaderTimestamp])
		q.sendBack(letter)
	}
}

// A record that fits into its topic fits into a dead-letter topic with the same limit.
func TestLargeDeadLetter(t *testing.T) {
	t.Parallel()
	for _, limit := range []int{1024, 2 << 20} {
		t.Run(strconv.Itoa(limit), func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, 1)
			q.client = q.newClient(kgo.ProducerBatchMaxBytes(4 << 20))
			q.recreate(q.name, "max.message.bytes="+strconv.Itoa(limit))
			q.recreate(q.dead, "max.message.bytes="+strconv.Itoa(limit))
			value := noise(limit - 100)
			q.publish(0, value)
			q.consume(refuse, kafkatx.Config{})
			q.awaitCommitted(0, 1)
			letters := q.letters()
			require.Len(t, letters, 1)
			require.Equal(t, value, string(letters[0].Value))
		})
	}
}

// requireKept publishes a record whose dead letter fails for this cause. The partition drains, but its offset stays.
func (q *topic) requireKept(j *journal, cause string) {
	q.t.Helper()
	offset := q.end(q.name)
	q.publish(0, "refused", "next")
	await.Until(q.t, "the record after an unstored dead letter", func() bool { return slices.Contains(j.of(0), "next") })
	q.awaitLog("(?s)(dead letter not stored[^\n]*" + cause + ".*){2}")
	require.Equal(q.t, offset, q.committed(0))
	require.Equal(q.t, []string{"refused", "next"}, j.of(0)[offset:])
}

func TestDeadLetterTopicIsAway(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	var j journal
	q.consume(j.handle, kafkatx.Config{Backoff: quick})
	q.publish(0, "refused") // the client learns the topic's id
	q.awaitCommitted(0, 1)
	q.remove(q.dead)
	await.Until(t, "the deletion", func() bool { return metadata(t, q.client, q.dead).ErrorCode != 0 })
	q.requireKept(&j, "UNKNOWN_TOPIC")
	q.create(q.dead, 1)
	q.awaitCommitted(0, 3)
	require.Len(t, q.letters(), 1)
}

func TestDeadLetterTopicRecreated(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.consume(refuse, kafkatx.Config{Backoff: quick})
	q.publish(0, "a")
	q.awaitCommitted(0, 1)
	q.recreate(q.dead)
	q.publish(0, "b")
	q.awaitCommitted(0, 2)
	require.Len(t, q.letters(), 1)
}

package test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// commitByName limits a client to the offset requests of brokers before Kafka 4.2.
func commitByName() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	return kgo.MaxVersions(versions)
}

// requireDelivered starts a consumer, and asserts that it receives the whole partition.
func (q *topic) requireDelivered(values []string, more ...kgo.Opt) {
	q.t.Helper()
	var j journal
	q.consume(j.handle, kafkatx.Config{}, more...)
	q.awaitCommitted(0, len(values))
	require.Equal(q.t, values, j.of(0))
}

func TestTopicRecreated(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		q.publish(0, numbers(10)...)
		failure := q.start(new(journal).handle)
		q.awaitCommitted(0, 10)
		q.recreate(q.name)
		q.publish(0, numbers(15)...)
		require.ErrorContains(q.t, failure(), q.name)
		q.requireDelivered(numbers(15))
	})
}

// The consumer finishes ten buffered records of a deleted topic, and commits before it notices the new one.
func TestOffsetOfDeletedTopic(t *testing.T) {
	t.Parallel()
	for name, versions := range map[string]kgo.Opt{"by id": kgo.MaxVersions(kversion.Stable()), "by name": commitByName()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, 1)
			q.publish(0, numbers(10)...)
			var old journal
			recreated := make(chan struct{})
			stop := q.consume(func(_ context.Context, r *kgo.Record) error {
				old.add(r)
				if r.Offset == 9 {
					happens(t, recreated)
				}
				return nil
			}, kafkatx.Config{}, versions, kgo.MetadataMinAge(time.Minute))
			await.Until(t, "the last old record", func() bool { return len(old.of(0)) == 10 })
			q.recreate(q.name)
			q.publish(0, numbers(15)...)
			close(recreated)
			require.NoError(t, stop())
			q.requireDelivered(numbers(15), versions)
		})
	}
}

func (q *topic) commit(offset int64, metadata string) {
	q.t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: q.name, At: offset, LeaderEpoch: -1, Metadata: metadata})
	require.NoError(q.t, q.admin.CommitAllOffsets(q.t.Context(), q.name, offsets))
}

// Only an offset that this adapter committed for another topic of this cluster is ignored.
func TestOffsetsOfOthers(t *testing.T) {
	t.Parallel()
	for name, metadata := range map[string]string{"reset": "", "earlier release": "kgo-1", "mirrored": "txidem:other:01"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, 1)
			q.publish(0, "a", "b")
			q.commit(1, metadata)
			var j journal
			q.consume(j.handle, kafkatx.Config{})
			q.awaitCommitted(0, 2)
			require.Equal(t, []string{"b"}, j.of(0))
		})
	}
}

func TestRecordsExpired(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, numbers(10)...)
	q.commit(2, "")
	deleted, err := q.admin.DeleteRecords(t.Context(), kadm.Offsets{q.name: {0: {Topic: q.name, At: 7}}})
	require.NoError(t, errors.Join(err, deleted.Error()))
	q.consume(new(journal).handle, kafkatx.Config{})
	q.awaitCommitted(0, 10)
	require.Regexp(t, "deleted before they were consumed.*offset=2 skipped=5", q.log.String())
}

// Deleting a topic that matches a pattern does not stop the consumer.
func TestPattern(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	other := q.name + ".other"
	q.create(other, 1)
	stop := q.consume(new(journal).handle, kafkatx.Config{}, kgo.ConsumeRegex(), kgo.ConsumeTopics(q.name+".*"),
		kgo.ConsiderMissingTopicDeletedAfter(time.Millisecond), kgo.MetadataMaxAge(time.Second))
	q.publish(0, "a")
	q.awaitCommitted(0, 1)
	q.remove(other)
	await.Until(t, "a rebalance", func() bool {
		group := q.classicGroup()
		return len(group.AssignedPartitions()) == 1
	})
	q.publish(0, "b")
	q.awaitCommitted(0, 2)
	require.NoError(t, stop())
}

func TestCallersOffsetCallbacks(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "a", "b")
	type offsets = map[string]map[int32]kgo.Offset
	var fetched, committed atomic.Bool
	var j journal
	q.consume(j.handle, kafkatx.Config{}, kgo.AutoCommitMarks(),
		kgo.OnOffsetsFetched(func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error {
			fetched.Store(true)
			return nil
		}),
		kgo.AdjustFetchOffsetsFn(func(context.Context, offsets) (offsets, error) {
			return offsets{q.name: {0: kgo.NewOffset().At(1)}}, nil
		}),
		kgo.AutoCommitCallback(func(*kgo.Client, *kmsg.OffsetCommitRequest, *kmsg.OffsetCommitResponse, error) {
			committed.Store(true)
		}))
	q.awaitCommitted(0, 2)
	await.Until(t, "the commit callback", committed.Load)
	require.True(t, fetched.Load())
	require.Equal(t, []string{"b"}, j.of(0))
}

package test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// mode starts a consumer with a DeadLetterStore and one handler slot.
type mode func(q *topic, handle kafkatx.Handler, s *letterbox.Box, more ...kgo.Opt)

// eachMode runs a parallel subtest for Consume, ByKey and ConsumeBatches.
func eachMode(t *testing.T, test func(*testing.T, mode)) {
	t.Helper()
	singly := func(byKey bool) mode {
		return func(q *topic, handle kafkatx.Handler, s *letterbox.Box, more ...kgo.Opt) {
			q.consume(handle, kafkatx.Config{DeadLetterStore: s.Store, ByKey: byKey, Backoff: quick}, more...)
		}
	}
	for name, m := range map[string]mode{"Consume": singly(false), "ByKey": singly(true), "ConsumeBatches": inBatches} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, m)
		})
	}
}

func inBatches(q *topic, handle kafkatx.Handler, s *letterbox.Box, more ...kgo.Opt) {
	cfg := kafkatx.Config{DeadLetterStore: s.Store, BatchSize: 2, Backoff: quick}
	q.complete(&cfg)
	background.Run(q.t, func(ctx context.Context) error {
		return kafkatx.ConsumeBatches(ctx, q.options(more...), func(ctx context.Context, batch []*kgo.Record) (results []txidem.Result) {
			for _, r := range batch {
				results = append(results, txidem.Result{Err: handle(ctx, r)})
			}
			return results
		}, &cfg)
	})
}

// Every record of the backlog fails until the letter is retried, so the lanes keep competing with the retry for the one slot.
func TestRetrySharesTheSlotWithLanes(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, consume mode) {
		t.Helper()
		q, s := newTopic(t, 4), letterbox.New(t)
		var running, failures atomic.Int32
		var rejected, retried, overlapped atomic.Bool
		q.publish(0, "refused")
		consume(q, func(ctx context.Context, r *kgo.Record) error {
			defer running.Add(-1)
			overlapped.CompareAndSwap(false, running.Add(1) > 1)
			switch letter := string(r.Value) == "refused"; {
			case letter && !rejected.Swap(true):
				return refuse(ctx, r)
			case letter:
				retried.Store(true)
			case !retried.Load():
				failures.Add(1)
				time.Sleep(time.Millisecond) // keeps the slot busy
				return errors.New("not yet")
			}
			return nil
		}, s)
		s.Await(1)
		for partition := range int32(4) {
			q.publish(partition, numbers(100)...)
		}
		await.Until(t, "busy lanes", func() bool { return failures.Load() > 10 })
		s.RetryAll()
		q.awaitCommitted(0, 101)
		require.Empty(t, s.Letters())
		require.False(t, overlapped.Load(), "two handlers ran concurrently")
	})
}

// The only partition belongs to a member that never polls again.
func TestMemberWithoutPartitionsRetries(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	q.publish(0, "refused")
	idle := s.With(deadletter.Config{PollInterval: time.Hour})
	q.consume(refuse, kafkatx.Config{DeadLetterStore: idle})
	q.awaitCommitted(0, 1)
	handle, calls := accepting()
	q.consume(handle, kafkatx.Config{DeadLetterStore: s.Store})
	await.Until(t, "two members", func() bool { return q.members() == 2 })
	s.RetryAll()
	require.Empty(t, s.Letters())
	require.Equal(t, []string{"refused"}, calls.of(0))
}

func accepting() (kafkatx.Handler, *journal) {
	j := new(journal)
	return func(_ context.Context, r *kgo.Record) error { j.add(r); return nil }, j
}

func TestLettersFollowTheirTopicAndGroup(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		t, s := q.t, letterbox.New(q.t)
		cfg, added, foreign := kafkatx.Config{DeadLetterStore: s.Store}, q.name+".added", q.dead
		q.create(added, 1)
		q.publish(0, "refused")
		q.produce(&kgo.Record{Topic: foreign, Value: []byte("foreign")})
		stop := q.consume(refuse, cfg, kgo.ConsumeTopics(q.name, foreign))
		stopOther := q.consume(refuse, cfg, kgo.ConsumerGroup(q.name+"/other"))
		s.Await(3)
		require.NoError(t, errors.Join(stop(), stopOther()))

		own := letterOf(t, s, q.source(q.name))
		for _, subscription := range [][]kgo.Opt{{kgo.ConsumeTopics(q.name, added)}, {kgo.ConsumeRegex(), kgo.ConsumeTopics(q.name + ".*")}} {
			require.NoError(t, s.Put(t.Context(), own))
			s.MarkAll()
			handle, calls := accepting()
			stop := q.consume(handle, cfg, subscription...)
			await.Until(t, "the retry", func() bool { return len(s.Letters()) < 3 })
			require.NoError(t, stop())
			require.Equal(t, []string{"refused"}, calls.of(0))
			require.Equal(t, []bool{true, true}, []bool{letterOf(t, s, q.source(foreign)).Marked, letterOf(t, s, q.source(q.name)+"/other").Marked})
		}
	})
}

func letterOf(t *testing.T, s *letterbox.Box, source string) deadletter.Letter {
	t.Helper()
	letters, err := s.List(t.Context(), deadletter.Filter{Source: source})
	require.NoError(t, err)
	require.Len(t, letters, 1)
	return letters[0]
}

func TestOffsetWaitsForTheStore(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	var j journal
	stop := q.consume(j.handle, kafkatx.Config{DeadLetterStore: s.With(deadletter.Config{MaxSize: 1}), Backoff: quick})
	q.requireKept(&j, "the letter is too large")
	require.NoError(t, stop())
	require.Zero(t, q.committed(0))

	q.consume(j.handle, kafkatx.Config{DeadLetterStore: s.Store})
	q.awaitCommitted(0, 2)
	require.Equal(t, "refused", string(s.Only().Body))
}

func TestStoreNeedsOnlyReadPermissions(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	source, group, _ := q.minimalACLs()
	q.publish(0, "refused")
	stop := q.consume(refuse, kafkatx.Config{DeadLetterStore: s.Store}, q.newAccount(source, group).login()...)
	q.awaitCommitted(0, 1)
	require.NoError(t, stop())
	require.Len(t, s.Letters(), 1)
	require.NotContains(t, q.log.String(), "grant")
}

func TestStoreSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q, s := newTopic(t, 1), letterbox.New(t)
	start := func(cfg kafkatx.Config, more ...kgo.Opt) error {
		return kafkatx.Consume(t.Context(), q.options(more...), refuse, &cfg)
	}
	good := kafkatx.Config{DeadLetterStore: s.Store}
	require.ErrorContains(t, start(kafkatx.Config{}), "or set DeadLetterStore")
	require.ErrorIs(t, start(kafkatx.Config{DeadLetter: q.dead, DeadLetterStore: s.Store}), consume.ErrTwoDestinations)
	require.ErrorIs(t, start(kafkatx.Config{DeadLetterStore: s.With(deadletter.Config{Schema: "none"})}), deadletter.ErrNoTable)
	require.ErrorContains(t, start(good, kgo.ConsumeTopics("misspelled")), "check its name")
	for _, group := range []string{"\xff", "a\x00", strings.Repeat("g", 769)} {
		require.ErrorContains(t, start(good, kgo.ConsumerGroup(group)), "change kgo.ConsumerGroup, or use DeadLetter")
	}
}

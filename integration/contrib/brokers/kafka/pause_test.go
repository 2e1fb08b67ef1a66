package test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

var errNoColumn = &pgconn.PgError{Severity: "ERROR", Code: "42703"}

// Without GiveUpAfter a schema error never dead-letters a record, so it is never passed.
func TestHeldRecordBlocks(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "a", "b")
	var j journal
	q.consume(func(_ context.Context, r *kgo.Record) error {
		if j.add(r); len(j.of(0)) < 12 {
			return errNoColumn
		}
		return nil
	}, kafkatx.Config{Backoff: quick})
	q.awaitCommitted(0, 2)
	require.Equal(t, append(slices.Repeat([]string{"a"}, 12), "b"), j.of(0))
}

// The first three records of a run are dead-lettered. The fourth is held, and is retried before each newer one.
func TestHeldRecordIsPassed(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, numbers(7)...)
	var j journal
	stop := q.consume(func(_ context.Context, r *kgo.Record) error {
		j.add(r)
		return errNoColumn
	}, kafkatx.Config{GiveUpAfter: 1, Backoff: quick})
	want := strings.Fields("0 1 2 3 3 4 3 5 3 6 3")
	await.Until(t, "all attempts", func() bool { return len(j.of(0)) >= len(want) })
	require.NoError(t, stop())
	require.Equal(t, want, j.of(0)[:len(want)])
	require.Equal(t, 3, q.committed(0))
	require.Len(t, q.letters(), 3)
}

// The consumer resumes although its oldest held record is poison and no new record arrives.
func TestOldestHeldRecordIsPoison(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newTopic(t, 1)
	q.publish(0, numbers(7)...)
	var repaired atomic.Bool
	var done journal
	q.consume(func(ctx context.Context, r *kgo.Record) error {
		if repaired.Load() && r.Offset != 3 {
			return done.handle(ctx, r)
		}
		repaired.CompareAndSwap(false, r.Offset == 6)
		return errNoColumn
	}, kafkatx.Config{GiveUpAfter: 1, Backoff: quick})
	q.awaitCommitted(0, 7)
	require.Equal(t, []string{"4", "5", "6"}, done.of(0))
}

// Record 4 meets an outage while it passes record 3, which then blocks it. That does not keep other partitions paused.
func TestHeldBehindBlockedRecord(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 2)
	q.publish(0, numbers(5)...)
	var passed atomic.Bool
	q.consume(func(_ context.Context, r *kgo.Record) error {
		switch {
		case r.Partition == 1:
			return nil
		case r.Offset == 4:
			passed.Store(true)
			return txidem.Unavailable(errors.New("down"))
		case passed.Load():
			return txidem.ErrInFlight
		default:
			return errNoColumn
		}
	}, kafkatx.Config{GiveUpAfter: 1, Backoff: quick})
	q.awaitLog("consumer paused.*down")
	q.publish(1, "fine")
	q.awaitCommitted(1, 1)
}

// Partitions move while their consumer is paused.
func TestRebalanceDuringPause(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 2, func(q *topic) {
		q.publish(0, "a")
		q.publish(1, "b")
		stop := q.consume(func(context.Context, *kgo.Record) error {
			return txidem.Unavailable(errors.New("down"))
		}, kafkatx.Config{GiveUpAfter: 1, Backoff: quick})
		q.awaitLog("consumer paused")
		var j journal
		q.consume(j.handle, kafkatx.Config{})
		await.Until(q.t, "one partition to move", func() bool { return q.committed(0)+q.committed(1) == 1 })
		require.NoError(q.t, stop())
		q.awaitCommitted(0, 1)
		q.awaitCommitted(1, 1)
		require.Equal(q.t, []string{"a", "b"}, slices.Concat(j.of(0), j.of(1)))
	})
}

// A bad release of a txidem.WrapBatch handler dead-letters a few records, not whole batches.
func TestWrapBatchBadRelease(t *testing.T) {
	t.Parallel()
	const records = 300
	q, l := newTopic(t, 1), newLedger(t)
	q.publish(0, numbers(records)...)
	var calls atomic.Int32
	leftoverCommit := txidem.WrapBatch(l.guard, strconv.Itoa, func(ctx context.Context, tx pgx.Tx, _ []int) error {
		calls.Add(1)
		return tx.Commit(ctx)
	})
	stop := q.consumeBatches(kafkatx.JSONBatch(leftoverCommit), kafkatx.Config{Backoff: quick})
	q.awaitLog("consumer paused")
	later := calls.Load() + 10
	await.Until(t, "further attempts", func() bool { return calls.Load() >= later })
	require.NoError(t, stop())
	q.consumeBatches(charging(l), kafkatx.Config{Backoff: quick})
	q.awaitCommitted(0, records)
	lost := len(q.letters())
	require.LessOrEqual(t, lost, 10)
	l.requireOnce(records - lost)
}

// A held record whose handler committed by itself is dead-lettered at shutdown: its next delivery would be a duplicate.
func TestHeldRecordWasCommitted(t *testing.T) {
	t.Parallel()
	const records = 6
	q, l := newTopic(t, 1), newLedger(t)
	q.publish(0, numbers(records)...)
	var calls atomic.Int32
	stop := q.consume(kafkatx.JSON(txidem.Wrap(l.guard, strconv.Itoa, func(ctx context.Context, tx pgx.Tx, _ int) error {
		calls.Add(1)
		_, err := tx.Conn().Exec(ctx, "COMMIT")
		return err
	})), kafkatx.Config{Backoff: quick})
	await.Until(t, "an attempt at each record", func() bool { return calls.Load() == records })
	require.Len(t, q.letters(), 3)
	require.NoError(t, stop())
	require.Len(t, q.letters(), records)
	require.Equal(t, records, q.committed(0))
}

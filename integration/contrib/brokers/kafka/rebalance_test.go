package test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
	"github.com/txidem/txidem-go/txidem"
)

// charges is a handler with an effect in PostgreSQL that does not end before finish is closed.
type charges struct {
	*ledger
	handle kafkatx.Handler
	atWork atomic.Int32
	finish chan struct{}
}

func newCharges(t *testing.T) *charges {
	t.Helper()
	c := &charges{ledger: newLedger(t), finish: make(chan struct{})}
	id := func(r *kgo.Record) string { return string(r.Value) }
	c.handle = txidem.Wrap(c.guard, id, func(ctx context.Context, tx pgx.Tx, r *kgo.Record) error {
		err := charge(ctx, tx, string(r.Value))
		c.atWork.Add(1)
		happens(t, c.finish)
		return err
	})
	return c
}

// happens waits for an event, or for the end of a test that has failed.
func happens(t *testing.T, event <-chan struct{}) {
	t.Helper()
	select {
	case <-event:
	case <-t.Context().Done():
	}
}

// A partition that is taken away while a handler is at work takes its offset along, and the handler is called once.
func TestRevoked(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 2, func(q *topic) {
		t, c := q.t, newCharges(q.t)
		q.publish(0, "a")
		q.publish(1, "b")
		q.consume(c.handle, kafkatx.Config{Concurrency: 2})
		await.Until(t, "both running", func() bool { return c.atWork.Load() == 2 })
		var second atomic.Int32
		var beats heartbeats
		q.consume(func(context.Context, *kgo.Record) error {
			second.Add(1)
			return nil
		}, kafkatx.Config{}, kgo.WithHooks(&beats))
		await.Until(t, "a partition to be taken away", q.moving)
		enough := beats.after(5)
		await.Until(t, "heartbeats, any of which would announce a further rebalance", func() bool {
			require.True(t, q.moving(), "the handler has not ended")
			return enough()
		})
		require.Zero(t, q.committed(0)+q.committed(1))
		close(c.finish)
		q.awaitCommitted(0, 1)
		q.awaitCommitted(1, 1)
		q.publish(0, "c")
		q.publish(1, "d")
		await.Until(t, "a record for the second member", func() bool { return second.Load() > 0 })
		q.awaitCommitted(0, 2)
		q.awaitCommitted(1, 2)
		require.EqualValues(t, 1, second.Load())
		c.requireOnce(3)
	})
}

// A handler that takes longer than the group waits commits no offset. The next owner finds its message in flight, and then
// done.
func TestRevokedForTooLong(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 2, func(q *topic) {
		t, c := q.t, newCharges(q.t)
		q.publish(0, "a")
		q.publish(1, "b")
		q.consume(c.handle, kafkatx.Config{Concurrency: 2}, kgo.RebalanceTimeout(2*time.Second))
		await.Until(t, "both running", func() bool { return c.atWork.Load() == 2 })
		var inFlight, done atomic.Int32
		q.consume(func(ctx context.Context, r *kgo.Record) error {
			err := c.handle(ctx, r)
			if txidem.Settle(err, 1).InFlight {
				inFlight.Add(1)
			} else if err == nil {
				done.Add(1)
			}
			return err
		}, kafkatx.Config{}, kgo.RebalanceTimeout(2*time.Second))
		await.Until(t, "a message in flight", func() bool { return inFlight.Load() > 0 })
		require.Zero(t, q.committed(0)+q.committed(1))
		close(c.finish)
		q.awaitCommitted(0, 1)
		q.awaitCommitted(1, 1)
		require.EqualValues(t, 1, done.Load())
		require.EqualValues(t, 2, c.atWork.Load())
		c.requireOnce(2)
	})
}

// A partition that is lost while more records wait than are fetched ahead, and comes back, goes on from the committed
// offset.
func TestLost(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		t := q.t
		const records = 6000
		q.publish(0, numbers(records)...)
		var first atomic.Int32
		again := make(chan struct{})
		stop := q.consume(func(_ context.Context, r *kgo.Record) error {
			if r.Offset > 0 {
				return nil
			}
			if first.Add(1) == 2 {
				close(again)
			}
			happens(t, again)
			return nil
		}, kafkatx.Config{Concurrency: 2}, kgo.InstanceID("evicted"))
		await.Until(t, "the first record running", func() bool { return first.Load() == 1 })
		evicted, err := q.admin.LeaveGroup(t.Context(), kadm.LeaveGroup(q.name).InstanceIDs("evicted"))
		require.NoError(t, err)
		require.NoError(t, evicted.Error())
		q.awaitCommitted(0, records)
		require.NoError(t, stop())
		require.EqualValues(t, 2, first.Load())
	})
}

// A handler that ends after its partition has gone on elsewhere does not take back the offset.
func TestLateHandler(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 2, func(q *topic) {
		t := q.t
		q.publish(0, numbers(5)...)
		q.publish(1, numbers(5)...)
		var atWork atomic.Int32
		finish := make(chan struct{})
		q.consume(func(context.Context, *kgo.Record) error {
			atWork.Add(1)
			happens(t, finish)
			return nil
		}, kafkatx.Config{Concurrency: 2}, kgo.RebalanceTimeout(2*time.Second))
		await.Until(t, "both running", func() bool { return atWork.Load() == 2 })
		q.consume(func(context.Context, *kgo.Record) error { return nil }, kafkatx.Config{}, kgo.RebalanceTimeout(2*time.Second))
		await.Until(t, "a partition to go on", func() bool { return q.committed(0)+q.committed(1) == 5 })
		close(finish)
		await.Until(t, "the other one to go on", func() bool { return q.committed(0)+q.committed(1) >= 10 })
		require.Equal(t, []int{5, 5}, []int{q.committed(0), q.committed(1)})
	})
}

// A handler may take longer than the session timeout: the client says meanwhile that it is alive.
func TestSlowHandler(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "a")
	var calls atomic.Int32
	var beats heartbeats
	perSession := int64(kafkaserver.SessionTimeout() / heartbeatInterval)
	q.consume(func(context.Context, *kgo.Record) error {
		calls.Add(1)
		await.Until(t, "the heartbeats of two session timeouts", beats.after(2*perSession))
		return nil
	}, kafkatx.Config{}, kgo.WithHooks(&beats))
	q.awaitCommitted(0, 1)
	require.EqualValues(t, 1, calls.Load())
}

// When ctx ends, what is at work is finished and committed, and what waits is left to others.
func TestDrain(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		t, c := q.t, newCharges(q.t)
		q.publish(0, "a", "b")
		ctx, end := context.WithCancel(t.Context())
		ended := make(chan error)
		opts := q.options(kgo.AutoCommitInterval(time.Hour))
		go func() { ended <- kafkatx.Consume(ctx, opts, c.handle, &kafkatx.Config{DeadLetter: q.dead}) }()
		await.Until(t, "one running", func() bool { return c.atWork.Load() == 1 })
		end()
		close(c.finish)
		require.NoError(t, <-ended)
		require.Equal(t, 1, q.committed(0))
		require.Zero(t, q.members())
		c.requireOnce(1)
	})
}

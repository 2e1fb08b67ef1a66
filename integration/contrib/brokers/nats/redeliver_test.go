package test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// naive consumes as one does without the adapter: ack, or what nak does.
func (q *queue) naive(handle natstx.Handler, nak func(jetstream.Msg, error) error) {
	q.t.Helper()
	consuming, err := q.consumer.Consume(func(msg jetstream.Msg) {
		if err := handle(context.WithoutCancel(q.t.Context()), msg); err != nil {
			_ = nak(msg, err)
			return
		}
		_ = msg.Ack()
	}, jetstream.PullMaxMessages(1))
	require.NoError(q.t, err)
	q.t.Cleanup(func() {
		consuming.Stop()
		<-consuming.Closed()
	})
}

// A failed message is retried after a delay, not in a hot loop.
func TestNoHotLoop(t *testing.T) {
	t.Parallel()
	t.Run("naive", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t, jetstream.ConsumerConfig{})
		q.publish("{}")
		fail := func(context.Context, jetstream.Msg) error { return errors.New("not yet") }
		q.naive(fail, func(msg jetstream.Msg, _ error) error { return msg.Nak() })
		await.Until(t, "a hot loop", func() bool { return q.deliveries() > 100 })
	})
	t.Run("adapter", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t, jetstream.ConsumerConfig{})
		q.publish("{}")
		var handler flaky.Handler[jetstream.Msg]
		q.consume(handler.Handle, natstx.Config{})
		q.settled()
		handler.RequireBackoff(t)
		require.Equal(t, 3, q.deliveries())
	})
}

// charges is a handler with an effect in PostgreSQL that calls block in its transaction, and fails the first time.
func charges(t *testing.T, block func()) (handle natstx.Handler, charged func() int) {
	t.Helper()
	pool := testdb.New(t).Pool(t)
	_, err := pool.Exec(t.Context(), `CREATE TABLE charges (at timestamptz DEFAULT now())`)
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", InFlightWait: 100 * time.Millisecond})
	require.NoError(t, err)
	var calls atomic.Int32
	id := func(msg jetstream.Msg) string { return string(msg.Data()) }
	handle = txidem.Wrap(guard, id, func(ctx context.Context, tx pgx.Tx, _ jetstream.Msg) error {
		call := calls.Add(1)
		if _, err := tx.Exec(ctx, `INSERT INTO charges DEFAULT VALUES`); err != nil {
			return err
		}
		block()
		if call == 1 {
			return errors.New("the first time")
		}
		return nil
	})
	return handle, func() int {
		var n int
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM charges`).Scan(&n))
		return n
	}
}

// With a handler slower than AckWait the copies that find it in flight use up MaxDeliver, and its failure loses the message.
func TestCopiesInFlightLeaveMaxDeliverAlone(t *testing.T) {
	t.Parallel()
	settings := jetstream.ConsumerConfig{AckWait: ackWait, MaxDeliver: 3}
	t.Run("naive", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t, settings)
		var naks atomic.Int32
		handle, charged := charges(t, func() {
			await.Until(t, "two redeliveries that find the message in flight", func() bool { return naks.Load() >= 2 })
		})
		q.publish("c-1")
		for range 2 {
			q.naive(handle, func(msg jetstream.Msg, err error) error {
				naks.Add(1)
				return msg.NakWithDelay(txidem.Settle(err, 1).After)
			})
		}
		q.settled()
		require.Equal(t, 3, q.deliveries())
		require.Zero(t, charged(), "the message is lost")
	})
	t.Run("adapter", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t, settings)
		handle, charged := charges(t, q.outlastAckWait)
		q.publish("c-1")
		q.publish("c-1") // a real copy, which finds the first in flight
		q.consume(handle, natstx.Config{Concurrency: 2})
		q.settled()
		require.Equal(t, 1, charged())
		require.Equal(t, 3, q.deliveries(), "two, and one after the failure")
		require.Empty(t, q.letters())
	})
}

// A pause that outlasts AckWait does not spend a delivery.
func TestPauseKeepsTheDelivery(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{AckWait: ackWait, MaxDeliver: 2})
	q.publish("{}")
	var recovered atomic.Bool
	w := q.work(q.js, func(context.Context, jetstream.Msg) error {
		if recovered.Load() {
			return nil
		}
		return txidem.Unavailable(errors.New("down"))
	})
	w.awaitLog("consumer paused")
	q.outlastAckWait()
	recovered.Store(true)
	q.settled()
	require.Equal(t, 1, q.deliveries())
	require.Empty(t, q.letters())
}

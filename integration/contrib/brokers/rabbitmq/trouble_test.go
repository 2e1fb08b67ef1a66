package test

import (
	"context"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
	"github.com/txidem/txidem-go/txidem"
)

// The tests that change the server's settings have one of their own, one after the other.
func TestTrouble(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	server := rabbitserver.Start(t)
	t.Run("Alarm", func(t *testing.T) { testAlarm(newQueue(t, server)) })
	t.Run("AlarmAfterCrash", func(t *testing.T) { testAlarmAfterCrash(newQueue(t, server)) })
	t.Run("AlarmWithStore", func(t *testing.T) { testAlarmWithStore(newQueue(t, server)) })
	t.Run("LongPause", func(t *testing.T) { testLongPause(newQueue(t, server)) })
	t.Run("ConsumerTimeout", func(t *testing.T) { testConsumerTimeout(newQueue(t, server)) })
}

// While the broker takes no messages, for want of memory, those that succeed are acked all the same, which makes room. One
// that fails is retried in the process, and no duplicate of it appears afterwards.
func testAlarm(q *queue) {
	q.t.Helper()
	q.publish("fails")
	for range 10 {
		q.publish("succeeds")
	}
	conns := make(chan *amqp.Connection, 2) // one to consume, and one to publish
	q.dial = func() (*amqp.Connection, error) {
		conn, err := q.server.Dial()
		conns <- conn
		return conn, err
	}
	handle, calls := script(errNotYet, nil)
	raised, finish := make(chan struct{}), make(chan struct{}, 2)
	stop := q.consume(func(ctx context.Context, msg amqp.Delivery) error {
		<-raised
		if string(msg.Body) == "fails" {
			<-finish
			return handle(ctx, msg)
		}
		return nil
	}, rabbitmqtx.Config{Concurrency: 2})
	<-conns
	blocked := (<-conns).NotifyBlocked(make(chan amqp.Blocking, 10))
	q.awaitConsumer()
	q.server.Control("set_vm_memory_high_watermark", "absolute", "1")
	close(raised)
	finish <- struct{}{}
	<-calls
	require.True(q.t, (<-blocked).Active)
	await.Until(q.t, "acks", func() bool { return q.state(q.name).Messages == 0 })
	q.server.Control("set_vm_memory_high_watermark", "0.9")
	finish <- struct{}{}
	<-calls
	require.NoError(q.t, stop())
	q.empty()
}

// During an alarm, neither a redelivered message nor failing ones stop a single handler, and shutdown does not wait for it.
func testAlarmAfterCrash(q *queue) {
	q.t.Helper()
	const healthy = 50
	q.publish("healthy")
	q.lose()
	q.publish("fails")
	q.publish("poison")
	for range healthy - 1 {
		q.publish("healthy")
	}
	q.server.Control("set_vm_memory_high_watermark", "absolute", "1")
	defer q.server.Control("set_vm_memory_high_watermark", "0.9")
	var handler byBody
	stop := q.consume(handler.handle, rabbitmqtx.Config{})
	await.Until(q.t, "the healthy messages", func() bool { return handler.succeeded.Load() == healthy })
	require.NoError(q.t, stop())
	require.Contains(q.t, q.log.String(), "low on memory")
	await.Until(q.t, "the failed messages in the queue", func() bool { return q.state(q.name).Messages == 2 })
}

// With a store, a dead letter and its retry need no publish, even for a message that was redelivered.
func testAlarmWithStore(q *queue) {
	q.t.Helper()
	box := letterbox.New(q.t)
	q.publish("redelivered")
	q.lose()
	q.publish("new")
	q.server.Control("set_vm_memory_high_watermark", "absolute", "1")
	defer q.server.Control("set_vm_memory_high_watermark", "0.9")
	handle, _ := script(errRefused, errRefused, nil, nil)
	stop := q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store})
	box.Await(2)
	box.MarkAll()
	box.Await(0)
	require.NoError(q.t, stop())
	require.Contains(q.t, q.log.String(), "low on memory")
	q.empty()
}

// The message of a handler that hangs, whatever its context says, goes to somebody else after the broker's consumer_timeout.
func testConsumerTimeout(q *queue) {
	q.t.Helper()
	q.server.Control("eval", `application:set_env(rabbit, consumer_timeout, 500),
		application:set_env(rabbit, channel_tick_interval, 500).`)
	first, second := make(chan struct{}), make(chan struct{})
	stop := q.consume(func(_ context.Context, msg amqp.Delivery) error {
		if msg.Headers[rabbitmqtx.HeaderTries] == nil {
			close(first)
			<-second
		} else {
			close(second)
		}
		return nil
	}, rabbitmqtx.Config{Concurrency: 2, Timeout: time.Millisecond})
	q.publish("{}")
	<-first
	<-second
	require.NoError(q.t, stop())
	q.empty()
}

// A pause that lasts several times consumer_timeout spends neither GiveUpAfter nor the delivery limit.
func testLongPause(q *queue) {
	q.t.Helper()
	q.server.Control("eval", `application:set_env(rabbit, consumer_timeout, 6000),
		application:set_env(rabbit, channel_tick_interval, 500).`)
	q.publish("1")
	q.publish("2")
	o := newOutage()
	stop := q.consume(o.handle, rabbitmqtx.Config{
		GiveUpAfter: 1, Timeout: time.Second, Backoff: txidem.Backoff{Max: 200 * time.Millisecond},
	})
	o.awaitFailures(q.t, 130)
	o.ended.Store(true)
	require.NotEqual(q.t, await.Receive(q.t, "a message", o.bodies), await.Receive(q.t, "the other message", o.bodies))
	require.NoError(q.t, stop())
	require.NotContains(q.t, q.log.String(), "PRECONDITION_FAILED")
	q.empty()
}

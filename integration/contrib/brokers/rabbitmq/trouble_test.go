package test

import (
	"context"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
)

// The tests that change the server's settings have one of their own, one after the other.
func TestTrouble(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	server := rabbitserver.Start(t)
	t.Run("Alarm", func(t *testing.T) { testAlarm(newQueue(t, server)) })
	t.Run("Rights", func(t *testing.T) { testRights(newQueue(t, server)) })
	t.Run("ConsumerTimeout", func(t *testing.T) { testConsumerTimeout(newQueue(t, server)) })
}

// While the broker takes no messages, for want of memory, those that succeed are acked all the same, which makes room. One
// that fails is kept until the broker takes it.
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
	q.server.Control("set_vm_memory_high_watermark", "absolute", "1")
	handle, calls := script(errNotYet, nil)
	finish := make(chan struct{}, 2)
	stop := q.consume(func(ctx context.Context, msg amqp.Delivery) error {
		if string(msg.Body) == "fails" {
			<-finish
			return handle(ctx, msg)
		}
		return nil
	}, rabbitmqtx.Config{Concurrency: 2})
	<-conns
	blocked := (<-conns).NotifyBlocked(make(chan amqp.Blocking, 10))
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

// The rights that the README names are enough to process, to put off and to park.
func testRights(q *queue) {
	q.t.Helper()
	q.server.Control("add_user", "worker", "secret")
	q.server.Control("set_permissions", "worker",
		`^`+q.name+`\.txidem\.`, `^amq\.default$`, `^`+q.name+`($|\.txidem\.)`)
	q.dial = func() (*amqp.Connection, error) {
		return amqp.Dial(strings.Replace(q.server.URL(), "guest:guest", "worker:secret", 1))
	}
	handle, calls := script(nil, errNotYet, errRefused)
	stop := q.consume(handle, rabbitmqtx.Config{})
	q.publish("1")
	q.publish("2")
	for range 3 {
		<-calls
	}
	q.letter()
	require.NoError(q.t, stop())
	q.empty()
}

package test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// script is a handler that returns these results, one for each call, and what it was called with.
func script(results ...error) (rabbitmqtx.Handler, <-chan amqp.Delivery) {
	calls := make(chan amqp.Delivery, 100)
	var n atomic.Int32
	return func(_ context.Context, msg amqp.Delivery) error {
		err := results[int(n.Add(1)-1)%len(results)]
		calls <- msg
		return err
	}, calls
}

var errNotYet = errors.New("not yet")

// A failed message is retried after a delay, not in a hot loop.
func TestHotLoop(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.classic()
	q.publish("{}")
	channel, err := q.conn.Channel()
	require.NoError(t, err)
	messages, err := channel.Consume(q.name, "", false, false, false, false, nil)
	require.NoError(t, err)
	for range 100 { // in no time, without the adapter
		require.NoError(t, (<-messages).Nack(false, true))
	}
	require.NoError(t, channel.Close())

	var handler flaky.Handler[amqp.Delivery]
	stop := q.consume(handler.Handle, rabbitmqtx.Config{Backoff: txidem.Backoff{Max: time.Minute}})
	await.Until(t, "a successful retry", handler.Succeeded)
	require.NoError(t, stop())
	handler.RequireBackoff(t)
	q.empty()
}

// Copies in flight use up neither GiveUpAfter nor the queue's delivery limit.
func TestCopiesInFlight(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.publish("{}")
	inFlight := &txidem.InFlightError{Wait: time.Second}
	handle, calls := script(inFlight, inFlight, errNotYet, nil)
	stop := q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 2})
	for range 4 {
		<-calls
	}
	require.NoError(t, stop())
	q.empty()
}

// A message whose worker ended is processed by another one, a little later.
func TestWorkersEnd(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.publish("{}")
	q.lose()
	handle, calls := script(nil)
	stop := q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 2})
	require.EqualValues(t, 1, (<-calls).Headers[rabbitmqtx.HeaderTries])
	require.NoError(t, stop())
	q.empty()
}

// A classic queue does not say how often a message was delivered, and after a crash of the broker it says of all of them
// that they were.
func TestClassicQueue(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.classic()
	q.publish("{}")
	q.lose()
	handle, calls := script(nil)
	stop := q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 1})
	msg := <-calls
	require.True(t, msg.Redelivered)
	require.Nil(t, msg.Headers[rabbitmqtx.HeaderTries])
	require.NoError(t, stop())
	q.empty()
}

// A message that breaks the connection each time is parked in the end. The queue alone would drop it: it was returned more
// often than its delivery limit says.
func TestWorkersEndAgain(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	conns := make(chan *amqp.Connection, 100)
	q.dial = func() (*amqp.Connection, error) {
		conn, err := q.server.Dial()
		conns <- conn
		return conn, err
	}
	var calls atomic.Int32
	stop := q.consume(func(context.Context, amqp.Delivery) error {
		calls.Add(1)
		for len(conns) > 0 {
			_ = (<-conns).Close()
		}
		return nil
	}, rabbitmqtx.Config{GiveUpAfter: 3})
	q.publish("{}")
	require.Contains(t, q.letter().Headers[rabbitmqtx.HeaderError], "without an ack")
	require.NoError(t, stop())
	require.EqualValues(t, 3, calls.Load())
	q.empty()
}

// A message that was put off looks as it did before, whatever it says to the broker.
func TestPutOff(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	require.NoError(t, q.channel.QueueBind(q.name, q.name+".eu", "amq.topic", false, nil))
	sent := amqp.Publishing{
		Headers: amqp.Table{
			"tenant":  "acme",
			"CCY":     "EUR",
			"CC":      []any{q.name + ".nobody", q.dead()}, // would put a copy among the dead letters
			"x-death": []any{amqp.Table{"queue": q.name, "reason": "expired", "count": int64(1)}},
		},
		ContentType: "application/json", ContentEncoding: "utf-8", Priority: 1, CorrelationId: "c", ReplyTo: "r",
		MessageId: "m", Type: "t", AppId: "a", Timestamp: time.Unix(1700000000, 0), Expiration: "60000", UserId: "guest",
		Body: []byte("{}"),
	}
	q.publishTo("amq.topic", q.name+".eu", sent)
	handle, calls := script(errNotYet, errNotYet, nil)
	stop := q.consume(handle, rabbitmqtx.Config{})
	first := <-calls
	<-calls
	third := <-calls
	require.NoError(t, stop())
	q.empty()

	require.Equal(t, "acme", third.Headers["tenant"])
	require.Equal(t, "EUR", third.Headers["CCY"])
	require.Equal(t, first.Exchange, third.Exchange)
	require.Equal(t, first.RoutingKey, third.RoutingKey)
	require.EqualValues(t, 2, third.Headers[rabbitmqtx.HeaderTries])
	first.Headers, third.Headers = nil, nil
	first.DeliveryTag, third.DeliveryTag = 0, 0
	first.UserId, first.Expiration, first.DeliveryMode = "", "", amqp.Persistent
	require.Equal(t, first, third)
}

// Queues for delays that somebody has deleted are made again.
func TestDelaysAreDeleted(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	handle, calls := script(errNotYet, nil)
	entered := make(chan struct{})
	stop := q.consume(func(ctx context.Context, msg amqp.Delivery) error {
		entered <- struct{}{}
		<-entered
		return handle(ctx, msg)
	}, rabbitmqtx.Config{})
	q.publish("{}")
	<-entered
	_, err := q.channel.QueueDelete(q.name+".txidem.1s", false, false, false)
	require.NoError(t, err)
	entered <- struct{}{}
	<-calls
	<-entered
	entered <- struct{}{}
	<-calls
	require.NoError(t, stop())
	q.empty()
}

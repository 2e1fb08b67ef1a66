package test

import (
	"context"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// When ctx ends, what is at work is finished, and the rest is left as it was: nothing lay in the client.
func TestDrain(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.classic() // in a quorum queue a consumer counts as long as it has a message
	atWork, finish := make(chan struct{}), make(chan struct{})
	stop := q.consume(func(ctx context.Context, _ amqp.Delivery) error {
		close(atWork)
		<-finish
		return ctx.Err()
	}, rabbitmqtx.Config{})
	q.publish("slow")
	q.publish("later")
	<-atWork
	ended := make(chan error)
	go func() { ended <- stop() }()
	await.Until(t, "no consumer", func() bool { return q.state(q.name).Consumers == 0 })
	close(finish)
	require.NoError(t, <-ended)
	msg, ok, err := q.channel.Get(q.name, true)
	require.NoError(t, err)
	require.True(t, ok)
	require.Equal(t, "later", string(msg.Body))
	require.False(t, msg.Redelivered)
	q.empty()
}

// A handler that hangs is told to end, and its message comes again.
func TestTimeout(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	ended := make(chan error, 2)
	stop := q.consume(func(ctx context.Context, msg amqp.Delivery) error {
		if msg.Headers[rabbitmqtx.HeaderTries] == nil {
			<-ctx.Done()
		}
		ended <- ctx.Err()
		return ctx.Err()
	}, rabbitmqtx.Config{Timeout: 100 * time.Millisecond})
	q.publish("{}")
	require.ErrorIs(t, <-ended, context.DeadlineExceeded)
	require.NoError(t, <-ended)
	require.NoError(t, stop())
	q.empty()
}

// A queue that was deleted is consumed as soon as it is there again.
func TestQueueIsMadeAgain(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.classic() // the consumers of a quorum queue may not be told when another one takes its place at once
	handle, calls := script(nil)
	stop := q.consume(handle, rabbitmqtx.Config{})
	q.publish("{}")
	<-calls
	_, err := q.channel.QueueDelete(q.name, false, false, false)
	require.NoError(t, err)
	_, err = q.channel.QueueDeclare(q.name, true, false, false, false, nil)
	require.NoError(t, err)
	q.publish("{}")
	<-calls
	require.NoError(t, stop())
	q.empty()
}

// An ack of the handler's own would come before COMMIT.
func TestHandlersDoNotAck(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	acked := make(chan error, 1)
	stop := q.consume(func(_ context.Context, msg amqp.Delivery) error {
		acked <- msg.Ack(false)
		return nil
	}, rabbitmqtx.Config{})
	q.publish("{}")
	require.ErrorIs(t, <-acked, amqp.ErrDeliveryNotInitialized)
	require.NoError(t, stop())
	q.empty()
}

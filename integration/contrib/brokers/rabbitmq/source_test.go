package test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
)

func TestRolledBackPublish(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	handle, calls := script(nil)
	q.consume(handle, rabbitmqtx.Config{})
	q.awaitConsumer()
	producer, err := q.conn.Channel()
	require.NoError(t, err)
	require.NoError(t, producer.Tx())
	require.NoError(t, producer.Publish("", q.name, false, false, amqp.Publishing{Body: []byte("999")}))
	require.NoError(t, producer.TxRollback())
	require.NoError(t, producer.Publish("", q.name, false, false, amqp.Publishing{Body: []byte("5")}))
	require.NoError(t, producer.TxCommit())
	require.Equal(t, "5", string(await.Receive(t, "a message", calls).Body))
}

// The ack of a message from the deleted queue must not affect the new queue.
func TestQuorumQueueRecreated(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	bodies, recreated := make(chan string, 10), make(chan struct{})
	q.consume(func(_ context.Context, msg amqp.Delivery) error {
		bodies <- string(msg.Body)
		<-recreated
		return nil
	}, rabbitmqtx.Config{})
	q.publish("old")
	await.Receive(t, "the old message", bodies)
	release := sync.OnceFunc(func() { close(recreated) })
	recreate := func() {
		pauses := strings.Count(q.log.String(), "consumer paused")
		_, err := q.channel.QueueDelete(q.name, false, false, false)
		require.NoError(t, err)
		if q.onVersion3() { // as the README's limits require
			release()
			await.Until(t, "the cancellation", func() bool { return strings.Count(q.log.String(), "consumer paused") > pauses })
		}
		q.declare(q.name)
	}
	recreate()
	q.publish("new")
	release()
	require.Equal(t, "new", await.Receive(t, "the new message", bodies))

	recreate()
	q.publish("newer")
	require.Equal(t, "newer", await.Receive(t, "a message for the idle consumer", bodies))
}

// The idle channels of a single-active-consumer queue neither block nor reorder the active one.
func TestSingleActiveConsumerOrder(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.replace(q.name, amqp.Table{"x-queue-type": "quorum", "x-single-active-consumer": true})
	for i := range 20 {
		q.publish(strconv.Itoa(i))
	}
	handle, calls := script(nil)
	q.consume(handle, rabbitmqtx.Config{Concurrency: 4})
	for i := range 20 {
		require.Equal(t, strconv.Itoa(i), string(await.Receive(t, "a message", calls).Body))
	}
}

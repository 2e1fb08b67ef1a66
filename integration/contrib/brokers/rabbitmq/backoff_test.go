package test

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// A retry waits in the shortest delay queue that covers its delay, and expires after that delay.
func TestLongBackoff(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.publish("{}")
	handle, calls := script(errNotYet)
	stop := q.consume(handle, rabbitmqtx.Config{Backoff: txidem.Backoff{Initial: 4 * time.Minute}})
	await.Receive(t, "an attempt", calls)
	require.NoError(t, stop())
	msg, ok, err := q.channel.Get(q.name+".txidem.300s", true)
	require.NoError(t, err)
	require.True(t, ok)
	delay, err := time.ParseDuration(msg.Expiration + "ms")
	require.NoError(t, err)
	require.InDelta(t, 180, delay.Seconds(), 61)
	q.empty()
	_, err = q.channel.QueueDeclarePassive(q.name+".txidem.900s", true, false, false, false, nil)
	require.ErrorContains(t, err, "NOT_FOUND")
}

// Retries are not subject to RabbitMQ 4's default delivery limit of 20, and their expiration does not follow them to the source.
func TestManyShortRetries(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.replace(q.name, amqp.Table{"x-queue-type": "quorum"})
	q.publish("{}")
	handle, calls := script(errNotYet)
	q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 25, Backoff: txidem.Backoff{Max: time.Millisecond}})
	require.NotContains(t, q.letter().Headers, rabbitmqtx.HeaderExpiration)
	require.Len(t, calls, 25)
}

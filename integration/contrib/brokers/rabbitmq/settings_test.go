package test

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

func TestDeadLetterQueueSettings(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	const twoWeeks = 14 * 24 * 3_600_000
	for want, args := range map[string]amqp.Table{
		"x-message-ttl":      {"x-message-ttl": 1000},
		"x-expires":          {"x-expires": twoWeeks},
		"x-max-length ":      {"x-queue-type": "quorum", "x-max-length": 2, "x-single-active-consumer": true},
		"x-max-length-bytes": {"x-max-length-bytes": 2, "x-overflow": "drop-head", "x-max-priority": 5},
		"is a stream":        {"x-queue-type": "stream"},
	} {
		q.replace(q.dead(), args)
		require.ErrorContains(t, q.check(), want)
	}
	for _, args := range []amqp.Table{
		{"x-message-ttl": twoWeeks},
		{"x-message-ttl": 1000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "it's elsewhere"},
		{"x-queue-type": "quorum", "x-max-length": 2, "x-overflow": "reject-publish"},
	} {
		q.replace(q.dead(), args)
		require.NoError(t, q.check(), args)
	}
	for want, flag := range map[string]bool{"is not durable": false, "is auto-delete": true} {
		_, err := q.channel.QueueDelete(q.dead(), false, false, false)
		require.NoError(t, err)
		_, err = q.channel.QueueDeclare(q.dead(), flag, flag, false, false, nil)
		require.NoError(t, err)
		require.ErrorContains(t, q.check(), want)
	}
	require.Empty(t, q.log.String(), "every setting was readable")
}

func TestSourceQueueSettings(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	for want, args := range map[string]amqp.Table{
		"is a stream":      {"x-queue-type": "stream"},
		"x-delivery-limit": {"x-queue-type": "quorum", "x-delivery-limit": 0},
	} {
		q.replace(q.name, args)
		require.ErrorContains(t, q.check(), want)
	}
}

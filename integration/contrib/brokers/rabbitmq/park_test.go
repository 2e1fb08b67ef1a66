package test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

var errRefused = txidem.Permanent(errors.New("no such account" + strings.Repeat("!", 200_000) + "\nat all"))

// What no redelivery helps is stored with its reason, for good, and not delivered again.
func TestPark(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.publishTo("", q.name, amqp.Publishing{
		Headers:    amqp.Table{"tenant": "acme", "CC": []any{q.name}},
		Expiration: "60000", UserId: "guest", MessageId: "m", Body: []byte(`{"cents": "many"}`),
	})
	stop := q.consume(rabbitmqtx.JSON(func(context.Context, struct{ Cents int }) error { return nil }), rabbitmqtx.Config{})
	letter := q.letter()
	require.NoError(t, stop())
	q.empty()

	require.Equal(t, `{"cents": "many"}`, string(letter.Body))
	require.Equal(t, "m", letter.MessageId)
	require.Empty(t, letter.Expiration)
	require.Contains(t, letter.Headers[rabbitmqtx.HeaderError], "read the body as JSON")
	for name, value := range map[string]string{
		"tenant": "acme", rabbitmqtx.HeaderQueue: q.name, rabbitmqtx.HeaderExchange: "", rabbitmqtx.HeaderRoutingKey: q.name,
	} {
		require.Equal(t, value, letter.Headers[name], name)
	}
}

// A message that goes on to fail is parked, however it fails.
func TestGiveUp(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	handlers := map[string]rabbitmqtx.Handler{
		"error":     func(context.Context, amqp.Delivery) error { return errNotYet },
		"permanent": func(context.Context, amqp.Delivery) error { return errRefused },
		"panic":     func(context.Context, amqp.Delivery) error { panic("still broken") },
		"goexit":    func(context.Context, amqp.Delivery) error { runtime.Goexit(); return nil },
	}
	stop := q.consume(func(ctx context.Context, msg amqp.Delivery) error {
		return handlers[string(msg.Body)](ctx, msg)
	}, rabbitmqtx.Config{GiveUpAfter: 2})
	for kind := range handlers {
		q.publish(kind)
	}
	parked := map[string]bool{}
	for range handlers {
		letter := q.letter()
		parked[string(letter.Body)] = true
		require.NotEmpty(t, letter.Headers[rabbitmqtx.HeaderError])
	}
	require.Len(t, parked, len(handlers))
	require.NoError(t, stop())
	q.empty()
}

// A message is held while its dead letter cannot be stored, and others are processed.
func TestDeadLetterQueueIsAway(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	var handler byBody
	stop := q.consume(handler.handle, rabbitmqtx.Config{})
	q.awaitConsumer()
	_, err := q.channel.QueueDelete(q.dead(), false, false, false)
	require.NoError(t, err)
	q.publish("poison")
	await.Until(t, "two failures to store it", func() bool { return strings.Count(q.log.String(), "does not exist") >= 2 })
	q.publish("healthy")
	await.Until(t, "the healthy message", func() bool { return handler.succeeded.Load() == 1 })
	q.declare(q.dead())
	require.Equal(t, "poison", string(q.letter().Body))
	require.NoError(t, stop())
	q.empty()
}

package test

import (
	"context"
	"errors"
	"runtime"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

var errRefused = txidem.Permanent(errors.New("no such account" + strings.Repeat("!", 200_000) + "\nat all"))

// What no redelivery helps is stored with its reason, for good, and not delivered again.
func testPark(q *queue) {
	q.t.Helper()
	q.publishTo("", q.name, amqp.Publishing{
		Headers:    amqp.Table{"tenant": "acme", "CC": []any{q.name}},
		Expiration: "60000", UserId: "guest", MessageId: "m", Body: []byte(`{"cents": "many"}`),
	})
	stop := q.consume(rabbitmqtx.JSON(func(context.Context, struct{ Cents int }) error { return nil }), rabbitmqtx.Config{})
	letter := q.letter()
	require.NoError(q.t, stop())
	q.empty()

	require.Equal(q.t, `{"cents": "many"}`, string(letter.Body))
	require.Equal(q.t, "m", letter.MessageId)
	require.Empty(q.t, letter.Expiration)
	require.Contains(q.t, letter.Headers[rabbitmqtx.HeaderError], "read the body as JSON")
	for name, value := range map[string]string{
		"tenant": "acme", rabbitmqtx.HeaderQueue: q.name, rabbitmqtx.HeaderExchange: "", rabbitmqtx.HeaderRoutingKey: q.name,
	} {
		require.Equal(q.t, value, letter.Headers[name], name)
	}
}

// A message that goes on to fail is parked, however it fails.
func testGiveUp(q *queue) {
	q.t.Helper()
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
		require.NotEmpty(q.t, letter.Headers[rabbitmqtx.HeaderError])
	}
	require.Len(q.t, parked, len(handlers))
	require.NoError(q.t, stop())
	q.empty()
}

// While dead letters cannot be stored their messages go round, and others are processed.
func testDeadLetterQueueIsAway(q *queue) {
	q.t.Helper()
	handle, calls := script(errRefused, errRefused, nil, errRefused)
	stop := q.consume(handle, rabbitmqtx.Config{})
	await.Until(q.t, "a consumer", func() bool { return q.state(q.name).Consumers > 0 })
	_, err := q.channel.QueueDelete(q.dead(), false, false, false)
	require.NoError(q.t, err)
	q.publish("1")
	<-calls
	<-calls
	q.publish("2")
	<-calls
	q.declare(q.dead())
	q.letter()
	require.NoError(q.t, stop())
	q.empty()
}

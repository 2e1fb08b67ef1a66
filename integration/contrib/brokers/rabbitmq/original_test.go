package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// publishRouted publishes through amq.topic, and returns the routing key.
func (q *queue) publishRouted(msg amqp.Publishing) string {
	q.t.Helper()
	key := q.name + ".eu"
	require.NoError(q.t, q.channel.QueueBind(q.name, key, "amq.topic", false, nil))
	q.publishTo("amq.topic", key, msg)
	return key
}

func TestHandlerModifiesMessage(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	nested := amqp.Table{"list": []any{[]byte("abc")}}
	q.publishTo("", q.name, amqp.Publishing{Body: []byte("abc"), Headers: amqp.Table{"tenant": "acme", "nested": nested}})
	q.consume(func(_ context.Context, msg amqp.Delivery) error {
		msg.Body[0]++
		delete(msg.Headers, "tenant")
		msg.Headers["nested"].(amqp.Table)["list"].([]any)[0].([]byte)[0]++
		return errNotYet
	}, rabbitmqtx.Config{GiveUpAfter: 2})
	letter := q.letter()
	require.Equal(t, "abc", string(letter.Body))
	require.Equal(t, "acme", letter.Headers["tenant"])
	require.Equal(t, nested, letter.Headers["nested"])
}

// Headers that an upstream handler copied from a retried message affect neither the routing key nor the attempts.
func TestForwardedHeaders(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	key := q.publishRouted(amqp.Publishing{Headers: amqp.Table{
		rabbitmqtx.HeaderExchange: "orders", rabbitmqtx.HeaderRoutingKey: "order.placed", rabbitmqtx.HeaderTries: int64(7),
		"x-first-death-queue": "orders.txidem.1s",
	}})
	handle, calls := script(errNotYet, nil)
	q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 2})
	var msg amqp.Delivery
	for range 2 {
		msg = await.Receive(t, "an attempt", calls)
		require.Equal(t, key, msg.RoutingKey)
		require.Equal(t, "amq.topic", msg.Exchange)
	}
	q.publishTo("", q.name, amqp.Publishing{Headers: msg.Headers}) // a follow-up message for the same queue
	for range 2 {
		require.Equal(t, q.name, await.Receive(t, "an attempt", calls).RoutingKey)
	}
}

// A dead letter keeps its route when it is sent back, and when the dead-letter queue itself is consumed.
func TestDeadLetterKeepsRoute(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	key := q.publishRouted(amqp.Publishing{UserId: "guest", Expiration: "600000"})
	handle, calls := script(errRefused)
	q.consume(handle, rabbitmqtx.Config{})
	for range 3 {
		require.Equal(t, key, await.Receive(t, "an attempt", calls).RoutingKey)
		letter := q.letter()
		require.Equal(t, "guest", letter.Headers["txidem-user-id"])
		require.Equal(t, "600000", letter.Headers["txidem-expiration"])
		q.publishTo("", q.name, amqp.Publishing{Headers: letter.Headers})
	}
	dead := &queue{t: t, dial: q.dial, name: q.dead()}
	q.declare(dead.dead())
	handle, calls = script(nil)
	dead.consume(handle, rabbitmqtx.Config{GiveUpAfter: 1})
	letter := await.Receive(t, "the dead letter", calls)
	require.Equal(t, key, letter.RoutingKey)
	require.Equal(t, key, letter.Headers[rabbitmqtx.HeaderRoutingKey])
}

// The delay queue and the message are exactly as earlier releases wrote them.
func TestRetryOfEarlierRelease(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.declareWith(q.name+".txidem.1s", amqp.Table{
		"x-queue-type": "quorum", "x-message-ttl": int64(1000), "x-overflow": "reject-publish",
		"x-dead-letter-strategy": "at-least-once", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": q.name,
	})
	q.publishTo("", q.name+".txidem.1s", amqp.Publishing{Headers: amqp.Table{
		"txidem-exchange": "orders", "txidem-routing-key": "order.placed", "txidem-tries": int64(2),
	}})
	handle, calls := script(errNotYet)
	q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 3})
	require.Equal(t, "orders", q.letter().Headers[rabbitmqtx.HeaderExchange])
	require.Len(t, calls, 1)
	require.Equal(t, "order.placed", (<-calls).RoutingKey)
}

// All headers share one frame of 131,072 bytes, including those that the adapter and the broker add.
func TestHeadersNearFrameSize(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	var sent, kept []int
	for size := 129_700; size <= 131_000; size += 100 {
		q.publishTo("", q.name, amqp.Publishing{Headers: amqp.Table{"big": strings.Repeat("x", size)}})
		sent = append(sent, size)
	}
	handle, calls := script(errors.New(strings.Repeat("é", 1000)))
	stop := q.consume(handle, rabbitmqtx.Config{GiveUpAfter: 2})
	for range sent {
		kept = append(kept, len(q.letter().Headers["big"].(string)))
	}
	require.NoError(t, stop())
	require.ElementsMatch(t, sent, kept)
	require.Len(t, calls, 2*len(sent))
	q.empty()
}

func TestByteOrderMark(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.publish("\ufeff" + `{"Cents": 5}`)
	q.consume(rabbitmqtx.JSON(func(_ context.Context, m struct{ Cents int }) error {
		return txidem.Permanent(fmt.Errorf("decoded %d", m.Cents))
	}), rabbitmqtx.Config{})
	require.Equal(t, "decoded 5", q.letter().Headers[rabbitmqtx.HeaderError])
}

func TestHeadersAsText(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.classic()
	q.publishTo("", q.name, amqp.Publishing{Body: []byte("{}"), MessageId: "m", CorrelationId: "c", Headers: amqp.Table{
		"Correlation-Id": []byte("header"), "list": []any{"a", int64(7), true}, "table": amqp.Table{"a": 1}, "void": nil,
		"time": time.Unix(0, 0), "decimal": amqp.Decimal{Value: 125, Scale: 2},
	}})
	headers := make(chan txidem.Headers, 1)
	q.consume(rabbitmqtx.JSON(func(ctx context.Context, _ struct{}) error {
		headers <- txidem.HeadersFrom(ctx)
		return nil
	}), rabbitmqtx.Config{})
	require.Equal(t, txidem.Headers{
		"message-id": {"m"}, "Correlation-Id": {"header"}, "list": {"a", "7", "true"},
		"time": {"1970-01-01T00:00:00Z"}, "decimal": {"125e-2"},
	}, await.Receive(t, "the headers", headers))
}

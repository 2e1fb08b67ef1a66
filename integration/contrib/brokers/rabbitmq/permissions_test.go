package test

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

// byBody is a handler whose result depends on the body.
type byBody struct{ succeeded atomic.Int32 }

func (h *byBody) handle(_ context.Context, msg amqp.Delivery) error {
	switch string(msg.Body) {
	case "fails":
		return errNotYet
	case "poison":
		return txidem.Permanent(errors.New("no such account"))
	default:
		h.succeeded.Add(1)
		return nil
	}
}

const nothing = "^$"

// permissions are patterns of resource names. An empty one stands for the minimum that the README lists.
type permissions struct{ configure, write, read string }

// restrict makes the adapter connect as a new user with the minimal permissions.
func (q *queue) restrict() {
	q.t.Helper()
	q.server.Control("add_user", q.name, "secret")
	q.permit(permissions{})
	q.dial = func() (*amqp.Connection, error) {
		return amqp.Dial(strings.Replace(q.server.URL(), "guest:guest", q.name+":secret", 1))
	}
}

func (q *queue) permit(p permissions) {
	q.t.Helper()
	q.server.Control("set_permissions", q.name, cmp.Or(p.configure, `^`+q.name+`\.txidem\.`),
		cmp.Or(p.write, `^amq\.default$`), cmp.Or(p.read, `^`+q.name+`($|\.txidem\.)`))
}

// The permissions that the README lists are enough to process, retry and dead-letter.
func TestMinimalPermissions(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.restrict()
	handle, calls := script(nil, errNotYet, errRefused)
	stop := q.consume(handle, rabbitmqtx.Config{})
	q.publish("1")
	q.publish("2")
	for range 3 {
		await.Receive(t, "an attempt", calls)
	}
	q.letter()
	require.NoError(t, stop())
	q.empty()
}

// An account without any configure permission can use delay queues that already exist.
func TestPredeclaredDelayQueues(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, shared.Server(t))
	require.NoError(t, q.check())
	q.restrict()
	q.permit(permissions{configure: nothing})
	require.NoError(t, q.check())
	handle, _ := script(errNotYet, errRefused)
	stop := q.consume(handle, rabbitmqtx.Config{})
	q.publish("{}")
	q.letter()
	require.NoError(t, stop())
	q.empty()
}

func TestReadPermissionMissing(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, shared.Server(t))
	q.restrict()
	q.permit(permissions{read: `\.txidem\.`})
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	handle, _ := script(nil)
	err := rabbitmqtx.Consume(ctx, q.dial, q.name, handle, &rabbitmqtx.Config{
		DeadLetter: q.dead(), Concurrency: 2, Logger: slog.New(slog.DiscardHandler),
	})
	require.ErrorContains(t, err, "ACCESS_REFUSED")
	require.ErrorContains(t, err, "read permission")
}

// The queue keeps draining. When restarts exhaust the delivery limit of messages that cannot be republished, the dead-letter
// exchange that the README asks for keeps them.
func TestWritePermissionRevoked(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.replace(q.name, amqp.Table{
		"x-queue-type": "quorum", "x-delivery-limit": 1, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": q.dead(),
	})
	q.restrict()
	var handler byBody
	stop := q.consume(handler.handle, rabbitmqtx.Config{})
	q.awaitConsumer()
	q.permit(permissions{write: nothing})
	for _, body := range []string{"fails", "poison", "healthy", "healthy"} {
		q.publish(body)
	}
	await.Until(t, "the healthy messages", func() bool { return handler.succeeded.Load() == 2 })
	require.NoError(t, stop())
	require.Contains(t, q.log.String(), "ACCESS_REFUSED")

	q.publish("healthy")
	stop = q.consume(handler.handle, rabbitmqtx.Config{})
	await.Until(t, "a healthy message after a restart", func() bool { return handler.succeeded.Load() == 3 })
	require.NoError(t, stop())
	require.Contains(t, q.log.String(), "grant the write permission")
	require.ElementsMatch(t, []string{"fails", "poison"}, []string{string(q.letter().Body), string(q.letter().Body)})
	q.empty()
}

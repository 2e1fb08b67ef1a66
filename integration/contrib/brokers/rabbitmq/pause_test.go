package test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/txidem"
)

var (
	errOutage        = txidem.Unavailable(errors.New("the database is down"))
	errMissingColumn = &pgconn.PgError{Code: "42703"}
)

// outage is a handler that fails until ended is set, and then reports the bodies.
type outage struct {
	ended    atomic.Bool
	failures atomic.Int32
	bodies   chan string
}

func newOutage() *outage { return &outage{bodies: make(chan string, 100)} }

func (o *outage) handle(_ context.Context, msg amqp.Delivery) error {
	if !o.ended.Load() {
		o.failures.Add(1)
		return errOutage
	}
	o.bodies <- string(msg.Body)
	return nil
}

func (o *outage) awaitFailures(t *testing.T, n int32) {
	t.Helper()
	n += o.failures.Load()
	await.Until(t, "failed attempts", func() bool { return o.failures.Load() >= n })
}

// Restarts spend neither GiveUpAfter nor the delivery limit, also for a message that is too large for a delay queue.
func TestRestartsDuringPause(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	cfg := rabbitmqtx.Config{GiveUpAfter: 1}
	restartWith := func(headerSize, restarts int) {
		q.publishRouted(amqp.Publishing{Headers: amqp.Table{"big": strings.Repeat("x", headerSize)}})
		for range restarts {
			o := newOutage()
			stop := q.consume(o.handle, cfg)
			o.awaitFailures(t, 2)
			require.NoError(t, stop())
		}
	}
	for _, size := range []int{1, 130_700} {
		restartWith(size, need.Size(3, 25))
		handle, calls := script(nil)
		stop := q.consume(handle, cfg)
		require.Equal(t, "amq.topic", await.Receive(t, "the message", calls).Exchange)
		require.NoError(t, stop())
		q.empty()
	}
	restartWith(131_000, 1) // too large to record its route
	require.Len(t, q.letter().Headers["big"], 131_000)
	q.empty()
}

// A message that cannot be republished at the hold limit is still retried.
func TestHoldLimitWithoutPermission(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, shared.Server(t))
	require.NoError(t, q.check())
	q.restrict()
	q.permit(permissions{write: nothing})
	q.publish("{}")
	o := newOutage()
	stop := q.consume(o.handle, rabbitmqtx.Config{GiveUpAfter: 1, Timeout: time.Second})
	await.Until(t, "two hold limits", func() bool { return strings.Count(q.log.String(), "not released to the broker") >= 2 })
	o.ended.Store(true)
	await.Receive(t, "the message", o.bodies)
	require.NoError(t, stop())
	q.empty()
}

// A message whose handler ended its transaction waits for its dead letter past the hold limit, without another attempt.
func TestHoldLimitAfterPartialCommit(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, shared.Server(t))
	handle, calls := script(txidem.Permanent(handlertx.ErrEnded), nil)
	q.consume(handle, rabbitmqtx.Config{Timeout: time.Second, Backoff: txidem.Backoff{Max: 200 * time.Millisecond}})
	q.awaitConsumer()
	_, err := q.channel.QueueDelete(q.dead(), false, false, false)
	require.NoError(t, err)
	q.publish("{}")
	await.Until(t, "failures beyond the hold limit", func() bool { return strings.Count(q.log.String(), "not stored") > 25 })
	q.declare(q.dead())
	q.letter()
	require.Len(t, calls, 1)
}

// A single active consumer keeps the order across an outage, and gets past messages that it holds as suspects.
func TestSingleActiveConsumerPauses(t *testing.T) {
	t.Parallel()
	for _, queueType := range []string{"quorum", "classic"} {
		t.Run(queueType, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, shared.Server(t))
			q.replace(q.name, amqp.Table{"x-queue-type": queueType, "x-single-active-consumer": true})
			const poison = 6
			for _, body := range "123" + strings.Repeat("p", poison) + "4" {
				q.publish(string(body))
			}
			cfg := rabbitmqtx.Config{Concurrency: 2, GiveUpAfter: 1}
			if queueType == "classic" && q.onVersion3() {
				cfg.Timeout = 2 * time.Second // there, only the hold limit gets past a held message
			}
			o := newOutage()
			q.consume(func(ctx context.Context, msg amqp.Delivery) error {
				if string(msg.Body) == "p" {
					return errMissingColumn
				}
				return o.handle(ctx, msg)
			}, cfg)
			o.awaitFailures(t, 3)
			o.ended.Store(true)
			for _, body := range "1234" {
				require.Equal(t, string(body), await.Receive(t, "a message", o.bodies))
			}
			for range poison {
				require.Equal(t, "p", string(q.letter().Body))
			}
		})
	}
}

// mutedConn discards what the client writes, like a broker that has stopped reading but still sends heartbeats.
type mutedConn struct {
	net.Conn
	muted *atomic.Bool
}

func (c mutedConn) Write(p []byte) (int, error) {
	if c.muted.Load() {
		_, err := c.Conn.Write(nil) // reports an expired deadline
		return len(p), err
	}
	return c.Conn.Write(p)
}

func TestShutdownWithUnresponsiveBroker(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, shared.Server(t))
	var muted atomic.Bool
	q.dial = func() (*amqp.Connection, error) {
		return amqp.DialConfig(q.server.URL(), amqp.Config{Heartbeat: time.Minute, Dial: func(network, addr string) (net.Conn, error) {
			conn, err := amqp.DefaultDial(time.Minute)(network, addr)
			return mutedConn{Conn: conn, muted: &muted}, err
		}})
	}
	q.publish("{}")
	stop := q.consume(func(context.Context, amqp.Delivery) error {
		muted.Store(true)
		return errRefused
	}, rabbitmqtx.Config{})
	await.Until(t, "an attempt", muted.Load)
	require.NoError(t, stop())
	require.Contains(t, q.log.String(), "no response from the broker")
	await.Until(t, "the message in the queue", func() bool { return q.state(q.name).Messages == 1 })
}

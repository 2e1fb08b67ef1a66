package test

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
	"github.com/txidem/txidem-go/txidem"
)

// queue is a quorum queue, with another one for dead letters.
type queue struct {
	t       *testing.T
	server  *rabbitserver.Server
	dial    func() (*amqp.Connection, error) // for the adapter
	conn    *amqp.Connection
	channel *amqp.Channel // for one goroutine
	name    string
	log     logBuffer // of the adapter
}

// newQueue makes a queue with the name of the test, which drops what was returned to it more than once.
func newQueue(t *testing.T, server *rabbitserver.Server) *queue {
	t.Helper()
	q := &queue{t: t, server: server, dial: server.Dial, name: strings.ReplaceAll(t.Name(), "/", ".") + rand.Text()[:4]}
	var err error
	q.conn, err = server.Dial()
	require.NoError(t, err)
	t.Cleanup(func() { _ = q.conn.Close() })
	q.channel, err = q.conn.Channel()
	require.NoError(t, err)
	require.NoError(t, q.channel.Confirm(false))
	q.declare(q.name)
	q.declare(q.dead())
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the adapter:\n%.4000s", q.log.String())
		}
	})
	return q
}

func (q *queue) declare(name string) {
	q.t.Helper()
	q.declareWith(name, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": 1})
}

// replace deletes a queue and creates it with other arguments.
func (q *queue) replace(name string, args amqp.Table) {
	q.t.Helper()
	_, err := q.channel.QueueDelete(name, false, false, false)
	require.NoError(q.t, err)
	q.declareWith(name, args)
}

func (q *queue) declareWith(name string, args amqp.Table) {
	q.t.Helper()
	_, err := q.channel.QueueDeclare(name, true, false, false, false, args)
	require.NoError(q.t, err)
}

// classic has the test go on with a classic queue.
func (q *queue) classic() {
	q.t.Helper()
	q.name += ".classic"
	_, err := q.channel.QueueDeclare(q.name, true, false, false, false, nil)
	require.NoError(q.t, err)
	q.declare(q.dead())
}

func (q *queue) onVersion3() bool {
	return strings.HasPrefix(q.conn.Properties["version"].(string), "3.")
}

func (q *queue) dead() string { return q.name + ".dead" }

func (q *queue) publish(body string) {
	q.t.Helper()
	q.publishTo("", q.name, amqp.Publishing{Body: []byte(body)})
}

func (q *queue) publishTo(exchange, key string, msg amqp.Publishing) {
	q.t.Helper()
	confirmation, err := q.channel.PublishWithDeferredConfirm(exchange, key, true, false, msg)
	require.NoError(q.t, err)
	require.True(q.t, confirmation.Wait())
}

// consume runs the adapter until stop is called, which returns what Consume does. cfg may be empty.
func (q *queue) consume(handle rabbitmqtx.Handler, cfg rabbitmqtx.Config) (stop func() error) {
	q.t.Helper()
	if cfg.DeadLetterStore == nil {
		cfg.DeadLetter = q.dead()
	}
	cfg.Backoff = cmp.Or(cfg.Backoff, txidem.Backoff{Initial: 10 * time.Millisecond, Max: time.Second})
	cfg.Logger = slog.New(slog.NewTextHandler(&q.log, nil))
	return background.Run(q.t, func(ctx context.Context) error {
		return rabbitmqtx.Consume(ctx, q.dial, q.name, handle, &cfg)
	})
}

// check returns the result of the adapter's start-up checks.
func (q *queue) check() error {
	handle, _ := script(nil)
	return q.consume(handle, rabbitmqtx.Config{})()
}

func (q *queue) awaitConsumer() {
	q.t.Helper()
	await.Until(q.t, "a consumer", func() bool { return q.state(q.name).Consumers > 0 })
}

// lose has a worker of its own take a message and end without an answer.
func (q *queue) lose() {
	q.t.Helper()
	channel, err := q.conn.Channel()
	require.NoError(q.t, err)
	require.NoError(q.t, channel.Qos(1, 0, false))
	messages, err := channel.Consume(q.name, "", false, false, false, false, nil)
	require.NoError(q.t, err)
	<-messages
	require.NoError(q.t, channel.Close())
}

// state has the numbers of a queue's consumers, and of its messages that none of them has.
func (q *queue) state(name string) amqp.Queue {
	q.t.Helper()
	state, err := q.channel.QueueDeclarePassive(name, true, false, false, false, nil)
	require.NoError(q.t, err)
	return state
}

// letter waits for a dead letter.
func (q *queue) letter() amqp.Delivery {
	q.t.Helper()
	var letter amqp.Delivery
	await.Until(q.t, "a dead letter", func() bool {
		var ok bool
		var err error
		letter, ok, err = q.channel.Get(q.dead(), true)
		require.NoError(q.t, err)
		return ok
	})
	return letter
}

// empty asserts that no message is left, in any of the test's queues. Nothing may consume any more.
func (q *queue) empty() {
	q.t.Helper()
	for _, name := range []string{"", ".dead", ".txidem.1s", ".txidem.2s", ".txidem.5s", ".txidem.15s", ".txidem.60s"} {
		require.Zero(q.t, q.state(q.name+name).Messages, "messages in the queue %s", name)
	}
}

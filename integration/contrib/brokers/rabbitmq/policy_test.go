package test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/suite"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func TestPolicy(t *testing.T) {
	if testing.Short() {
		t.Parallel() // the full run measures the heap
	}
	suite.Run(t, suite.Broker{NewQueue: newPolicyQueue})
}

// policyQueue is a quorum queue. AMQP does not report unacked messages, so it counts what is left itself, and compares that
// with the broker's count after the consumers have stopped.
type policyQueue struct {
	*queue
	published int
	settled   atomic.Int64 // by a success, or by a letter in a store
	letters   []amqp.Delivery
	deleted   bool
}

func newPolicyQueue(t *testing.T) suite.Queue {
	t.Helper()
	q := &policyQueue{queue: newQueue(t, shared.Server(t))}
	t.Cleanup(func() {
		if !q.deleted && !t.Failed() {
			await.Until(t, "exactly the unsettled messages in the queue", func() bool { return q.state(q.name).Messages == q.Left() })
			q.Delete()
		}
	})
	return q
}

func (q *policyQueue) Publish(messages []suite.Raw) {
	var confirmations []*amqp.DeferredConfirmation
	for _, m := range messages {
		headers := amqp.Table{}
		for name, value := range m.Headers {
			headers[name] = value
		}
		c, err := q.channel.PublishWithDeferredConfirm("", q.name, true, false, amqp.Publishing{Body: m.Body, Headers: headers})
		require.NoError(q.t, err)
		confirmations = append(confirmations, c)
	}
	for _, c := range confirmations {
		require.True(q.t, c.Wait())
	}
	q.published += len(messages)
}

func (q *policyQueue) Consume(ctx context.Context, handle suite.Handler, o suite.Options) error {
	decoding := rabbitmqtx.JSON(handle)
	counting := func(ctx context.Context, msg amqp.Delivery) error {
		err := decoding(ctx, msg)
		if err == nil && msg.DeliveryTag != 0 { // the retry of a stored letter has no tag
			q.settled.Add(1)
		}
		return err
	}
	cfg := &rabbitmqtx.Config{
		DeadLetter: q.dead(), Concurrency: o.Concurrency, GiveUpAfter: o.GiveUpAfter, Logger: o.Logger,
		Backoff: o.Backoff, Health: o.Health, Observer: o.Observer,
	}
	if o.DeadLetterStore != nil {
		cfg.DeadLetter, cfg.DeadLetterStore, cfg.Observer = "", o.DeadLetterStore, storeCounter{&q.settled, o.Observer}
	}
	return rabbitmqtx.Consume(ctx, q.dial, q.name, counting, cfg)
}

// storeCounter counts the messages that become letters in a store.
type storeCounter struct {
	stored *atomic.Int64
	next   txidem.ConsumerObserver
}

func (c storeCounter) ObserveConsumer(ctx context.Context, e txidem.ConsumerEvent) {
	if c.next != nil {
		c.next.ObserveConsumer(ctx, e)
	}
	if e.Kind == txidem.MessageDeadLettered {
		c.stored.Add(1)
	}
}

func (q *policyQueue) Left() int { return q.published - int(q.settled.Load()) - len(q.DeadLetters()) }

func (q *policyQueue) DeadLetters() []suite.Letter {
	for {
		msg, ok, err := q.channel.Get(q.dead(), true)
		require.NoError(q.t, err)
		if !ok {
			break
		}
		q.letters = append(q.letters, msg)
	}
	var letters []suite.Letter
	for _, msg := range q.letters {
		raw := suite.Raw{Body: msg.Body, Headers: map[string]string{}}
		for name, value := range msg.Headers {
			raw.Headers[name] = fmt.Sprint(value)
		}
		letters = append(letters, suite.Letter{Raw: raw, Reason: raw.Headers[rabbitmqtx.HeaderError]})
	}
	return letters
}

func (q *policyQueue) SendBack() {
	q.DeadLetters()
	for _, msg := range q.letters {
		q.publishTo("", q.name, amqp.Publishing{Body: msg.Body, Headers: msg.Headers})
	}
	q.letters = nil
}

func (q *policyQueue) Delete() {
	_, err := q.channel.QueueDelete(q.name, false, false, false)
	require.NoError(q.t, err)
	q.deleted = true
}

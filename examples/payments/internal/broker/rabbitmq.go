package broker

import (
	"context"
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func consumeRabbitMQ(ctx context.Context, q Queue, store *deadletter.Store, handle payment.Handler) error {
	dial := func() (*amqp.Connection, error) { return amqp.Dial(q.Address) }
	return rabbitmqtx.Consume(ctx, dial, q.Name, rabbitmqtx.JSON(handle), &rabbitmqtx.Config{DeadLetterStore: store})
}

// rabbitBroker is a server of our own.
type rabbitBroker struct {
	*rabbitNode
	conn    *amqp.Connection
	channel *amqp.Channel
}

func startRabbitMQ(ctx context.Context) (Broker, error) {
	b := &rabbitBroker{rabbitNode: &rabbitNode{}}
	return b, b.start(ctx)
}

func (b *rabbitBroker) start(ctx context.Context) (err error) {
	if err := b.rabbitNode.start(ctx); err != nil {
		return err
	}
	if b.conn, err = b.server.Dial(); err != nil {
		return err
	}
	if b.channel, err = b.conn.Channel(); err != nil {
		return err
	}
	return b.channel.Confirm(false)
}

func (b *rabbitBroker) Address() string { return b.server.URL() }

func (b *rabbitBroker) declare(queue string) error {
	_, err := b.channel.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
	return err
}

func (b *rabbitBroker) Fill(ctx context.Context, queue string, bodies [][]byte) error {
	if err := b.declare(queue); err != nil {
		return err
	}
	confirmed := make([]*amqp.DeferredConfirmation, len(bodies))
	for i, body := range bodies {
		var err error
		confirmed[i], err = b.channel.PublishWithDeferredConfirm("", queue, true, false, amqp.Publishing{Body: body})
		if err != nil {
			return err
		}
	}
	for _, c := range confirmed {
		if ok, err := c.WaitContext(ctx); err != nil || !ok {
			return errors.Join(err, errors.New("the broker did not confirm a published message"))
		}
	}
	return nil
}

// Left looks at the queue itself first, and then for messages that are with a worker or put off. One that is just going from
// one queue to another may be counted in neither; but it stays there for a second, and is counted the next time.
func (b *rabbitBroker) Left(ctx context.Context, queue string) (int, error) {
	ready, err := b.channel.QueueDeclarePassive(queue, true, false, false, false, nil)
	if err != nil || ready.Messages > 0 {
		return ready.Messages, err
	}
	left, err := b.messages(ctx)
	if err != nil || left > 0 {
		return left, err
	}
	time.Sleep(3 * rabbitTick)
	return b.messages(ctx)
}

func (b *rabbitBroker) Stop() error {
	if b.conn != nil {
		_ = b.conn.Close() // the server is about to go
	}
	return b.stop()
}

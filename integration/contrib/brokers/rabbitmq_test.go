package brokers

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestRabbitMQ(t *testing.T) { run(t, "rabbitmq", &rabbitBroker{}) }

const (
	rabbitQueue = "charges"
	rabbitDead  = "charges.dead"
	rabbitAudit = "audit" // the second subscriber
)

func consumeRabbitMQ(ctx context.Context, url string, store *deadletter.Store, handle handler) error {
	dial := func() (*amqp.Connection, error) { return amqp.Dial(url) }
	return rabbitmqtx.Consume(ctx, dial, rabbitQueue, rabbitmqtx.JSON(handle), &rabbitmqtx.Config{
		DeadLetter: unlessStored(store, rabbitDead), DeadLetterStore: store, Concurrency: workerConcurrency,
	})
}

// rabbitBroker has no ack deadline for the suite: RabbitMQ looks for messages that were not acked in time once a minute.
type rabbitBroker struct {
	server   *rabbitserver.Server
	exchange string // to publish to
}

func (b *rabbitBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart()
		return
	}
	b.server = rabbitserver.Start(t)
	if err := b.declare(rabbitQueue); err != nil {
		t.Fatal(err)
	}
}

func (b *rabbitBroker) declare(queue string) error {
	return b.do(func(channel *amqp.Channel) error {
		_, err := channel.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
		return err
	})
}

func (b *rabbitBroker) addDeadLetterQueue(context.Context) error { return b.declare(rabbitDead) }

// addSubscriber binds both queues to one exchange.
func (b *rabbitBroker) addSubscriber(context.Context) error {
	if err := b.declare(rabbitAudit); err != nil {
		return err
	}
	b.exchange = "amq.fanout"
	return b.do(func(channel *amqp.Channel) error {
		return errors.Join(channel.QueueBind(rabbitQueue, "", b.exchange, false, nil), channel.QueueBind(rabbitAudit, "", b.exchange, false, nil))
	})
}

// do calls f with a channel of a connection of its own.
func (b *rabbitBroker) do(f func(*amqp.Channel) error) error {
	conn, err := b.server.Dial()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	channel, err := conn.Channel()
	if err != nil {
		return err
	}
	return f(channel)
}

func (b *rabbitBroker) kill() { b.server.Kill() }

func (b *rabbitBroker) address() string { return b.server.URL() }

func (b *rabbitBroker) publish(ctx context.Context, bodies [][]byte) error {
	return b.do(func(channel *amqp.Channel) error {
		if err := channel.Confirm(false); err != nil {
			return err
		}
		var confirmations []*amqp.DeferredConfirmation
		for _, body := range bodies {
			c, err := channel.PublishWithDeferredConfirm(b.exchange, rabbitQueue, true, false, amqp.Publishing{Body: body})
			if err != nil {
				return err
			}
			confirmations = append(confirmations, c)
		}
		for _, c := range confirmations {
			if acked, err := c.WaitContext(ctx); err != nil || !acked {
				return errors.Join(err, errors.New("a message is not confirmed"))
			}
		}
		return nil
	})
}

// left asks twice: while the server looks at one queue after the other, a message may go from one to another.
func (b *rabbitBroker) left(context.Context) (int, error) {
	left := 0
	for range 2 {
		for line := range strings.Lines(b.server.Control("list_queues", "name", "messages")) {
			name, messages, _ := strings.Cut(strings.TrimSpace(line), "\t")
			if n, err := strconv.Atoi(messages); err == nil && name != rabbitDead && name != rabbitAudit {
				left += n
			}
		}
	}
	return left, nil
}

func (b *rabbitBroker) parked(context.Context) ([][]byte, error) { return b.drain(rabbitDead) }

func (b *rabbitBroker) subscribed(context.Context) ([][]byte, error) { return b.drain(rabbitAudit) }

func (b *rabbitBroker) drain(queue string) ([][]byte, error) {
	var bodies [][]byte
	err := b.do(func(channel *amqp.Channel) error {
		for {
			msg, ok, err := channel.Get(queue, true)
			if err != nil || !ok {
				return err
			}
			bodies = append(bodies, msg.Body)
		}
	})
	return bodies, err
}

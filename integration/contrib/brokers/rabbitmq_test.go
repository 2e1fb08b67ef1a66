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
)

func TestRabbitMQ(t *testing.T) { run(t, "rabbitmq", &rabbitBroker{}) }

const (
	rabbitQueue = "charges"
	rabbitDead  = "charges.dead"
)

func consumeRabbitMQ(ctx context.Context, url string, handle func(context.Context, message) error) error {
	dial := func() (*amqp.Connection, error) { return amqp.Dial(url) }
	return rabbitmqtx.Consume(ctx, dial, rabbitQueue, rabbitmqtx.JSON(handle), &rabbitmqtx.Config{
		DeadLetter: rabbitDead, Concurrency: workerConcurrency,
	})
}

// rabbitBroker has no ack deadline for the suite: RabbitMQ looks for messages that were not acked in time once a minute.
type rabbitBroker struct{ server *rabbitserver.Server }

func (b *rabbitBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart()
		return
	}
	b.server = rabbitserver.Start(t)
	err := b.do(func(channel *amqp.Channel) error {
		for _, name := range []string{rabbitQueue, rabbitDead} {
			args := amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}
			if _, err := channel.QueueDeclare(name, true, false, false, false, args); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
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
			c, err := channel.PublishWithDeferredConfirm("", rabbitQueue, true, false, amqp.Publishing{Body: body})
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
			if n, err := strconv.Atoi(messages); err == nil && name != rabbitDead {
				left += n
			}
		}
	}
	return left, nil
}

func (b *rabbitBroker) parked(context.Context) ([][]byte, error) {
	var bodies [][]byte
	err := b.do(func(channel *amqp.Channel) error {
		for {
			msg, ok, err := channel.Get(rabbitDead, true)
			if err != nil || !ok {
				return err
			}
			bodies = append(bodies, msg.Body)
		}
	})
	return bodies, err
}

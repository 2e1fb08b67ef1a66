package rabbitmqtx

import (
	"context"
	"errors"
	"fmt"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
)

// request calls send, but waits no longer than ctx and consume.BrokerTimeout allow. The client's own calls cannot be
// cancelled: an abandoned one ends with its connection.
func request(ctx context.Context, send func() error) error {
	ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	return abandonable(ctx, send)
}

// abandonable returns when send does or ctx ends.
func abandonable(ctx context.Context, send func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	done := make(chan error, 1)
	go func() { done <- send() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("no response from the broker: %w", context.Cause(ctx))
	}
}

// isDenied reports a missing permission. The code alone also covers failed logins and queues with an exclusive consumer.
func isDenied(err error, access string) bool { return hasReply(err, amqp.AccessRefused, access) }

// isMissing reports that a queue does not exist. The code alone also covers a queue whose node is down.
func isMissing(err error) bool { return hasReply(err, amqp.NotFound, "no queue") }

func hasReply(err error, code int, text string) bool {
	var reply *amqp.Error
	return errors.As(err, &reply) && reply.Code == code && strings.Contains(reply.Reason, text)
}

// closeReason returns the error with which a channel was closed, if there is one.
func closeReason(closed <-chan *amqp.Error, otherwise error) error {
	select {
	case err, ok := <-closed:
		if ok {
			return err
		}
	default:
	}
	return otherwise
}

package rabbitmqtx

import (
	"context"
	"fmt"
	"maps"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/internal/msgid"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const defaultVhost = "/"

var sourceEscaper = strings.NewReplacer("%", "%25", "/", "%2F", "\x00", "%00")

// openStore names the source of the letters: the queue, after its virtual host unless that is the default.
func (c *consumer) openStore(vhost string) error {
	path := sourceEscaper.Replace(c.queue)
	if vhost != defaultVhost {
		path = sourceEscaper.Replace(vhost) + "/" + path
	}
	c.source = "rabbitmq:" + path
	if err := msgid.Validate(c.source, deadletter.MaxSource); err != nil {
		return fmt.Errorf("the source %q of the dead letters %w: rename the queue, or use Config.DeadLetter", c.source, err)
	}
	c.policy.Letters = consume.Letters{Sources: func() []string { return []string{c.source} }, Handle: c.retryLetter}
	return nil
}

// Letter has no Ref, because a delivery tag is valid only on its channel.
func (d *delivery) Letter(context.Context) (deadletter.Letter, error) {
	if isClosed(d.broken) {
		return deadletter.Letter{}, consume.ErrLost
	}
	l, err := letterOf(d.original())
	l.Source = d.source
	return l, err
}

// original returns the message without the traces of its deliveries and retries. HeaderUserID does not become the user id
// again: any publisher can set that header, while handlers may trust the property.
func (d *delivery) original() amqp.Delivery {
	msg := d.msg
	msg.Headers = maps.Clone(msg.Headers)
	for _, counter := range []string{HeaderTries, deliveryCount, acquiredCount} {
		delete(msg.Headers, counter)
	}
	if !d.own {
		return msg
	}
	maps.DeleteFunc(msg.Headers, func(name string, _ any) bool { return isBrokers(name) })
	if msg.Headers[HeaderQueue] == d.queue {
		delete(msg.Headers, HeaderQueue)
	}
	if expiration, ok := msg.Headers[HeaderExpiration].(string); ok {
		msg.Expiration = expiration
		delete(msg.Headers, HeaderExpiration)
	}
	return msg
}

func (c *consumer) retryLetter(ctx context.Context, l deadletter.Letter) error {
	msg, err := deliveryOf(l)
	if err != nil {
		return txidem.Permanent(fmt.Errorf("rabbitmqtx: rebuild the message: %w: store the letter in the format in the README", err))
	}
	return c.handle(ctx, msg)
}

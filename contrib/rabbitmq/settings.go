package rabbitmqtx

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	deadLetterExchangeArg = "x-dead-letter-exchange"

	// minRetention is the shortest message TTL that leaves an operator time to look at a dead letter.
	minRetention = 24 * time.Hour
)

// settings are what a queue was declared with. AMQP does not reveal policies.
type settings struct {
	transient, autoDelete bool
	args                  amqp.Table // unknown if one of the flags is set
}

var mismatch = regexp.MustCompile(`inequivalent arg '([^']+)' .* but current is (?:the value )?'(.*?)'(?: of type '(\w+)')?$`)

// inspect reads the settings of an existing queue. AMQP has no request for them, but the broker refuses to redeclare a queue
// differently and names the first difference. So inspect corrects its declaration until the broker accepts it.
func (c *consumer) inspect(ctx context.Context, name string) (settings, error) {
	args := amqp.Table{}
	for {
		err := c.declare(ctx, name, args)
		var reply *amqp.Error
		if !errors.As(err, &reply) {
			return settings{args: args}, err
		}
		switch match := mismatch.FindStringSubmatch(reply.Reason); {
		case match == nil, args[match[1]] != nil:
			return settings{}, err
		case match[1] == "durable":
			return settings{transient: true}, nil
		case match[1] == "auto_delete":
			return settings{autoDelete: true}, nil
		default:
			args[match[1]] = parseField(match[2], match[3])
		}
	}
}

func parseField(text, fieldType string) any {
	if fieldType == "bool" {
		return text == "true"
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && fieldType != "longstr" {
		return n
	}
	return text
}

func (s settings) has(arg string) bool { return s.args[arg] != nil }

func (s settings) checkSource() error {
	switch {
	case s.args[amqp.QueueTypeArg] == amqp.QueueTypeStream:
		return errors.New("is a stream, which does not redeliver unacked messages: use a quorum queue")
	case s.args["x-delivery-limit"] == int64(0) && !s.has(deadLetterExchangeArg):
		return errors.New("has an x-delivery-limit of 0, so a crash drops messages: use a higher limit")
	default:
		return nil
	}
}

func (s settings) checkDeadLetter() error {
	switch {
	case s.transient:
		return errors.New("is not durable, so a broker restart loses its dead letters: use a durable queue")
	case s.autoDelete:
		return errors.New("is auto-delete, so its dead letters disappear with its last consumer: use a queue without that flag")
	case s.has(amqp.QueueTTLArg):
		return errors.New("has x-expires, so its dead letters disappear while it is unused: use a queue without that argument")
	case s.args[amqp.QueueTypeArg] == amqp.QueueTypeStream:
		return errors.New("is a stream, which drops the array and table headers of dead letters: use a quorum queue")
	case s.has(deadLetterExchangeArg): // what exceeds a limit is forwarded
		return nil
	default:
		return s.checkLimits()
	}
}

func (s settings) checkLimits() error {
	if ttl, ok := s.args[amqp.QueueMessageTTLArg].(int64); ok && ttl < minRetention.Milliseconds() {
		return fmt.Errorf("discards dead letters after %d ms: use a queue with no x-message-ttl, or one of at least a day", ttl)
	}
	overflow, _ := s.args[amqp.QueueOverflowArg].(string)
	for _, limit := range []string{amqp.QueueMaxLenArg, amqp.QueueMaxLenBytesArg} {
		if s.has(limit) && !strings.HasPrefix(overflow, amqp.QueueOverflowRejectPublish) {
			return fmt.Errorf("discards dead letters when %s is reached: use a queue with x-overflow set to reject-publish", limit)
		}
	}
	return nil
}

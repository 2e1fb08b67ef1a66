package rabbitmqtx

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/txidem"
)

const maxDelay = 24 * time.Hour

// delays are the TTLs of the delay queues, in ascending order. A message expires only at the head of its queue, so in a single
// queue a short delay would wait behind a long one.
type delays []time.Duration

var allDelays = delays{
	time.Second, 2 * time.Second, 5 * time.Second, 15 * time.Second, time.Minute,
	5 * time.Minute, 15 * time.Minute, time.Hour, 6 * time.Hour, maxDelay,
}

// delaysFor always reaches a minute: the wait for a concurrent duplicate does not follow the backoff.
func delaysFor(b txidem.Backoff) delays {
	return allDelays[:allDelays.index(max(b.Initial, b.Max, time.Minute))+1]
}

// index finds the shortest TTL that covers delay, or else the longest.
func (d delays) index(delay time.Duration) int {
	i, _ := slices.BinarySearch(d, delay)
	return min(i, len(d)-1)
}

func delayQueue(source string, ttl time.Duration) string {
	return fmt.Sprintf("%s.txidem.%ds", source, ttl/time.Second)
}

func isDelayQueue(source, name string) bool {
	return slices.ContainsFunc(allDelays, func(ttl time.Duration) bool { return name == delayQueue(source, ttl) })
}

// declareDelay declares a queue whose expired messages return to the source. At-least-once dead-lettering needs a quorum
// queue with reject-publish. These arguments must never change: the broker refuses to redeclare a queue with others.
func (c *consumer) declareDelay(ctx context.Context, ttl time.Duration) error {
	name := delayQueue(c.queue, ttl)
	err := c.declare(ctx, name, amqp.Table{
		amqp.QueueTypeArg:           amqp.QueueTypeQuorum,
		amqp.QueueMessageTTLArg:     ttl.Milliseconds(),
		amqp.QueueOverflowArg:       amqp.QueueOverflowRejectPublish,
		"x-dead-letter-strategy":    "at-least-once",
		deadLetterExchangeArg:       "",
		"x-dead-letter-routing-key": c.queue,
	})
	if err != nil {
		return fmt.Errorf("declare the delay queue %q, which needs RabbitMQ 3.10 and the configure permission: %w", name, err)
	}
	return nil
}

// publishDelayed has the message return to the source after delay, and at the latest after the TTL of its delay queue.
func (c *consumer) publishDelayed(ctx context.Context, delay time.Duration, msg amqp.Publishing) error {
	ttl := c.delays[c.delays.index(delay)]
	msg.Expiration = strconv.FormatInt(min(delay, ttl).Milliseconds()+1, 10)
	err := c.publish(ctx, delayQueue(c.queue, ttl), msg)
	if !errors.Is(err, errReturned) {
		return err
	}
	c.warn(ctx, "a delay queue was deleted; declaring it again", err)
	if err := c.declareDelay(ctx, ttl); err != nil {
		return err
	}
	return c.publish(ctx, delayQueue(c.queue, ttl), msg)
}

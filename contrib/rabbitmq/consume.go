package rabbitmqtx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
)

const packageName = "rabbitmqtx"

// Consume processes the messages of a queue until ctx ends. It first checks cfg and the queues, and declares the delay queues.
// It calls dial for two connections, one to consume and one to publish, and again whenever one breaks. After the start it
// returns an error only if the account may not read the queue, or the queue is deleted and not re-created within five seconds.
//
// When ctx ends, Consume stops fetching, waits for the running handlers, releases held messages and returns nil. Any number
// of calls, in one process or many, may share a queue. It panics when dial or handle is nil.
func Consume(
	ctx context.Context, dial func() (*amqp.Connection, error), queue string, handle Handler, cfg *Config,
) error {
	if dial == nil || handle == nil {
		panic("rabbitmqtx: Consume needs dial and a handler")
	}
	cfg = cmp.Or(cfg, &Config{})
	policy, err := cfg.policy(queue)
	if err != nil {
		return err
	}
	c := &consumer{
		policy: policy, queue: queue, deadLetter: cfg.DeadLetter, handle: handle, delays: delaysFor(cfg.Backoff),
		consuming: link{dial: dial}, publishing: link{dial: dial},
		publishers: make(chan struct{}, min(max(policy.Concurrency, minPublishers), maxPublishers)),
	}
	defer func() {
		c.warn(ctx, "connection not closed cleanly", errors.Join(c.consuming.close(), c.publishing.close()))
	}()
	return policy.Run(ctx, c.check, c.fetch)
}

// consumer is one call of Consume. It publishes on a separate connection: during a memory or disk alarm the broker stops
// reading from connections that publish, and acks must still get through.
type consumer struct {
	policy     *consume.Consumer
	queue      string
	quorum     bool   // the queue is known to be a quorum queue
	unordered  bool   // it is known not to have a single active consumer
	deadLetter string // a queue; empty with a DeadLetterStore
	source     string // of the letters in a DeadLetterStore
	handle     Handler
	delays     delays
	consuming  link
	publishing link
	publishers chan struct{} // one element per open publishing channel

	finishing        sync.WaitGroup // sessions that fetch no more
	cancelArgRefused atomic.Bool
}

// fetch runs the workers until ctx ends or one of them fails.
func (c *consumer) fetch(ctx context.Context) (first error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error)
	defer c.finishing.Wait()
	workers, handlers := c.policy.Concurrency, 1
	if c.sharesSubscription() {
		workers, handlers = 1, c.policy.Concurrency
	}
	var shares [maxChannels]channelShare
	for worker := range workers {
		go func() { results <- c.work(ctx, &shares[worker/workersPerChannel%maxChannels], handlers) }()
	}
	for range workers {
		first = cmp.Or(first, <-results)
		cancel()
	}
	return first
}

// recreateWithin is how long the queue may be missing. Changing a queue's arguments means deleting it first.
const recreateWithin = 5 * time.Second

// work runs one session after another, until ctx ends or another one cannot help.
func (c *consumer) work(ctx context.Context, share *channelShare, handlers int) error {
	existed := time.Now()
	for c.policy.Admit(ctx) {
		err := c.runSession(ctx, share, handlers)
		switch {
		case hasReply(err, amqp.PreconditionFailed, cancelArg):
			c.cancelArgRefused.Store(true)
			continue
		case isDenied(err, "access to queue"):
			return fmt.Errorf("rabbitmqtx: consume the queue %q: grant the read permission for it: %w", c.queue, err)
		case !isMissing(err):
			existed = time.Now()
		case time.Since(existed) > recreateWithin:
			return fmt.Errorf("rabbitmqtx: the queue %q was deleted: create it and restart the consumer: %w", c.queue, err)
		}
		c.policy.Fetched(ctx, err)
	}
	return nil
}

// warn logs err unless it is nil.
func (c *consumer) warn(ctx context.Context, text string, err error, attrs ...slog.Attr) {
	if err != nil {
		c.policy.Log(ctx, slog.LevelWarn, text, append(attrs, slog.Any("error", err))...)
	}
}

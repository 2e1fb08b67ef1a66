// Package consume is the consumer policy: it decides what follows a delivery. A broker adapter only fetches, extends, acks,
// delays and publishes. docs/policy.md describes the behavior.
//
// An adapter calls [New] and [Consumer.Run]. Its fetch loops call [Consumer.Admit] before each fetch, [Consumer.Fetched]
// after it, and [Consumer.Process] for each message. One that schedules attempts itself uses [Delivery] instead of Process.
package consume

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/txidem"
)

// fetchRetry is the delay after a failed fetch.
const fetchRetry = time.Second

// Consumer is the policy's state for one call of an adapter's Consume. It is safe for concurrent use.
type Consumer struct {
	// Config has its defaults. The start-up check may set GiveUpAfter from the broker's settings.
	Config

	// AckDeadline is how long the broker waits for Message.Extend before it redelivers. Set it before the first message.
	// If it is zero, Extend is never called.
	AckDeadline time.Duration

	// Letters is required with a DeadLetterStore. Set it before the start-up check returns.
	Letters Letters

	slots   chan struct{} // one element per running attempt
	breaker *breaker
	kept    sync.WaitGroup // messages that outlive their call of Process

	fetchErrors recentErrors
}

// New returns a Consumer, or a *txidem.ConfigError.
func New(cfg Config) (*Consumer, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := &Consumer{Config: cfg.withDefaults()}
	c.slots = make(chan struct{}, c.Concurrency)
	c.breaker = newBreaker(c.Concurrency, c.announce)
	return c, nil
}

// Run calls check and then fetch, and reports the start and the end. When fetch returns, Run cancels its context and waits
// until every message is settled or given back.
func (c *Consumer) Run(ctx context.Context, check, fetch func(context.Context) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	var retrying sync.WaitGroup
	defer func() {
		cancel()
		c.Wait()
		retrying.Wait()
		c.emit(ctx, txidem.ConsumerEvent{Kind: txidem.ConsumerStopped, Err: err})
	}()
	// First, because what check opens is closed by fetch.
	if err := c.checkStore(ctx); err != nil {
		return err
	}
	if err := check(ctx); err != nil {
		return err
	}
	c.Start(ctx)
	if c.DeadLetterStore != nil {
		retrying.Go(func() { c.retryLetters(ctx) })
	}
	return fetch(ctx)
}

// Start reports that the consumer runs until ctx ends. Call it instead of Run when a framework owns the fetch loop.
func (c *Consumer) Start(ctx context.Context) {
	c.breaker.announceUntil(ctx.Done())
	c.emit(ctx, txidem.ConsumerEvent{Kind: txidem.ConsumerStarted})
}

// Keep runs wait in the background for a message that stays in this process. It counts towards MaxKept.
func (c *Consumer) Keep(wait func()) {
	c.breaker.addKept(1)
	c.kept.Go(func() {
		defer c.breaker.addKept(-1)
		wait()
	})
}

// Wait returns when the messages that Process kept are settled or given back. Process must not be running.
func (c *Consumer) Wait() { c.kept.Wait() }

// Fetched takes the error of a fetch or reconnect that will be repeated, or nil when the broker has responded. An error
// makes the consumer unhealthy until the next nil, and is logged unless an equal one just was; Fetched then waits a second.
func (c *Consumer) Fetched(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	c.breaker.setBroker(err)
	if err == nil {
		return
	}
	if c.fetchErrors.isNew(err) {
		c.Log(ctx, slog.LevelWarn, "fetch failed; retrying", slog.Any("error", err))
	}
	Sleep(ctx, fetchRetry)
}

// Acquire waits until fewer than Concurrency attempts run, and takes a slot. It returns false when ctx has ended.
func (c *Consumer) Acquire(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false
	}
	select {
	case c.slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// Release frees the slot that Acquire took.
func (c *Consumer) Release() { <-c.slots }

// Sleep waits for d. It returns false when ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool { return retry.Sleep(ctx, d) }

package suite

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

const (
	concurrency = 4
	giveUpAfter = 3
)

// consumer is a running adapter, with what it has reported.
type consumer struct {
	stop              func() error
	ended             atomic.Bool
	health            txidem.Health
	succeeded, failed atomic.Int64 // calls of the handler

	mu     sync.Mutex
	events []txidem.ConsumerEvent
	log    strings.Builder
}

func (w *world) consume(handle Handler) *consumer {
	w.t.Helper()
	c := &consumer{}
	w.t.Cleanup(func() {
		if w.t.Failed() {
			w.t.Logf("%.4000s", c.logged())
		}
	})
	c.stop = background.Run(w.t, func(ctx context.Context) error {
		defer c.ended.Store(true)
		return w.Consume(ctx, c.counting(handle), Options{
			Concurrency: w.concurrency, GiveUpAfter: giveUpAfter, Backoff: w.backoff, DeadLetterStore: w.store,
			Logger: slog.New(slog.NewTextHandler(c, nil)), Health: &c.health, Observer: c,
		})
	})
	return c
}

func (c *consumer) counting(handle Handler) Handler {
	return func(ctx context.Context, p Payment) error {
		err := handle(ctx, p)
		if err == nil {
			c.succeeded.Add(1)
		} else {
			c.failed.Add(1)
		}
		return err
	}
}

// ObserveConsumer implements txidem.ConsumerObserver.
func (c *consumer) ObserveConsumer(_ context.Context, e txidem.ConsumerEvent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events = append(c.events, e)
}

// Write receives the log.
func (c *consumer) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.Write(p)
}

func (c *consumer) logged() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.String()
}

func (c *consumer) count(kind txidem.ConsumerEventKind, cause txidem.Cause) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.events {
		if e.Kind == kind && e.Cause == cause {
			n++
		}
	}
	return n
}

// awaitFailures waits for n more failed attempts. Meanwhile there may be no more dead letters than the limit.
func (w *world) awaitFailures(c *consumer, n int64, limit int) {
	w.t.Helper()
	n += c.failed.Load()
	w.until("failed attempts", func() bool {
		reached := c.failed.Load() >= n
		require.False(w.t, c.ended.Load(), "Consume returned")
		require.LessOrEqual(w.t, len(w.DeadLetters()), limit, "dead letters")
		return reached
	})
}

func (w *world) awaitSuccesses(c *consumer, n int) {
	w.t.Helper()
	await.Until(w.t, "successful attempts", func() bool { return c.succeeded.Load() >= int64(n) || c.ended.Load() })
	if c.ended.Load() {
		w.t.Fatalf("Consume returned %v", c.stop())
	}
}

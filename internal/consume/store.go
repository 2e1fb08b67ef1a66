package consume

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Storable is a message that can become a letter in a DeadLetterStore.
type Storable interface {
	// Letter returns the message's Source, Ref, Key, Headers, Properties and Body. They must be equal in every delivery, so they
	// cannot include a delivery count. Ref is empty if the broker has no reference for the message.
	Letter(ctx context.Context) (deadletter.Letter, error)
}

// Letters connects an adapter to the retries of a DeadLetterStore.
type Letters struct {
	// Sources returns the sources whose letters the handler can process. It is called before each poll.
	Sources func() []string

	// Handle rebuilds the broker's message from a letter, and calls the user's handler.
	Handle func(context.Context, deadletter.Letter) error
}

// ErrTwoDestinations is the error for a Config with both DeadLetter and DeadLetterStore.
var ErrTwoDestinations = &txidem.ConfigError{Field: "DeadLetterStore", Problem: "is set together with DeadLetter: remove one of them"}

// Store is [Delivery.DeadLetter] for the configured destination: it puts m in the DeadLetterStore, or without one calls publish.
func (d *Delivery) Store(
	ctx context.Context, v Verdict, m Storable, publish func(ctx context.Context, reason string) error,
) (Verdict, error) {
	if d.c.DeadLetterStore == nil {
		return d.DeadLetter(ctx, v, publish)
	}
	return d.DeadLetter(ctx, v, func(ctx context.Context, _ string) error {
		l, err := m.Letter(ctx)
		if err != nil {
			return err
		}
		if l.Ref == "" { // without an id either, equal messages are distinct
			d.randomRef = cmp.Or(d.randomRef, rand.Text())
			l.Ref = cmp.Or(d.MessageID, d.randomRef)
		}
		l.MessageID, l.Cause, l.Error, l.Attempts = d.MessageID, causeOf(v.Err), v.Err.Error(), d.attempt
		if v.Committed {
			l.Cause = deadletter.CauseCommitted
		}
		return d.c.DeadLetterStore.Put(ctx, l)
	})
}

// checkStore rejects a store that cannot work. An unavailable database does not prevent the start, as without a store.
func (c *Consumer) checkStore(ctx context.Context) error {
	if c.DeadLetterStore == nil {
		return nil
	}
	err := c.DeadLetterStore.Check(ctx)
	if err == nil || pgerr.OfSchema(err) || errors.As(err, new(*txidem.ConfigError)) {
		return err
	}
	if ctx.Err() == nil {
		c.Log(ctx, slog.LevelWarn, "dead-letter table not checked", slog.Any("error", err))
	}
	return nil
}

// retryLetters passes marked letters to the handler until ctx ends.
func (c *Consumer) retryLetters(ctx context.Context) {
	for {
		if err := c.DeadLetterStore.RunSources(ctx, c.Letters.Sources, c.retryLetter); err != nil {
			c.Log(ctx, slog.LevelError, "dead letters cannot be retried", slog.Any("error", err))
		}
		if !Sleep(ctx, maxProbeDelay) {
			return
		}
	}
}

// retryLetter makes one attempt, in one of the Concurrency slots. The breaker does not see it: these messages are known to fail,
// and must not pause the others.
func (c *Consumer) retryLetter(ctx context.Context, l deadletter.Letter) (err error) {
	if !c.Acquire(ctx) {
		return ctx.Err()
	}
	defer c.Release()
	running, cancel := c.attemptContext(ctx)
	defer cancel()
	if panicked := c.contain(func() { err = c.Letters.Handle(running, l) }); panicked != nil {
		return panicked
	}
	return err
}

package consume

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const (
	// DefaultTimeout bounds an attempt when Config.Timeout is zero.
	DefaultTimeout = 5 * time.Minute

	// Never is the default of Config.GiveUpAfter.
	Never = math.MaxInt
)

// Config has the settings that all adapters share. From Concurrency on they are the user's, and zero selects the default.
type Config struct {
	Package string // the adapter's name, which prefixes its logs and errors
	Info    txidem.ConsumerInfo

	Concurrency int
	Timeout     time.Duration
	GiveUpAfter int
	Backoff     txidem.Backoff
	Logger      *slog.Logger
	Health      *txidem.Health
	Observer    txidem.ConsumerObserver

	DeadLetterStore *deadletter.Store
}

func (c Config) withDefaults() Config {
	c.Concurrency = cmp.Or(c.Concurrency, 1)
	c.Timeout = cmp.Or(c.Timeout, DefaultTimeout)
	c.GiveUpAfter = cmp.Or(c.GiveUpAfter, Never)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c
}

func (c Config) validate() error {
	switch b := c.Backoff; {
	case c.Concurrency < 0:
		return negative("Concurrency")
	case c.Timeout < 0:
		return negative("Timeout")
	case c.GiveUpAfter < 0:
		return negative("GiveUpAfter")
	case b.Initial != 0 && b.Initial < time.Millisecond:
		return tooShort("Backoff.Initial", b.Initial, time.Millisecond)
	case b.Max != 0 && b.Max < max(b.Initial, time.Millisecond):
		return tooShort("Backoff.Max", b.Max, max(b.Initial, time.Millisecond))
	default:
		return nil
	}
}

func negative(field string) error { return &txidem.ConfigError{Field: field, Problem: "is negative"} }

func tooShort(field string, got, least time.Duration) error {
	return &txidem.ConfigError{Field: field, Problem: fmt.Sprintf("is %s: set at least %s, or 0 for the default", got, least)}
}

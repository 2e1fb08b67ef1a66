package rivertx

import (
	"log/slog"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Config configures [WithPolicy]. The zero value is what [Wrap] uses.
type Config struct {
	// Backoff sets how long a job is snoozed after a system failure. River's retry policy schedules all other retries.
	// Default 1 s, doubling with each snooze up to 1 minute.
	Backoff txidem.Backoff

	// Health reports an error while the worker is paused. It does not know whether the River client runs. Default none.
	Health *txidem.Health

	// Observer receives pauses and retries, and cancelled or discarded jobs as dead letters. Default none.
	Observer txidem.ConsumerObserver

	// Logger receives the same events. Default slog.Default().
	Logger *slog.Logger
}

func (c *Config) policy() consume.Config {
	return consume.Config{
		Package: "rivertx", Info: txidem.ConsumerInfo{Broker: "river"},
		Backoff: c.Backoff, Health: c.Health, Observer: c.Observer, Logger: c.Logger,
	}
}

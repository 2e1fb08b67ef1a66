package natstx

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// DefaultTimeout bounds an attempt when [Config.Timeout] is zero.
const DefaultTimeout = consume.DefaultTimeout

// Config configures [Consume]. It needs either DeadLetter or DeadLetterStore.
type Config struct {
	// DeadLetter is the subject for messages that fail permanently, such as "dead.charges". It must belong to a stream other
	// than the consumed one. Required, unless DeadLetterStore is set.
	DeadLetter string

	// DeadLetterStore keeps those messages in PostgreSQL instead, and Consume passes the letters that are marked for retry to
	// the handler. They belong to the names of the stream and the consumer, so use a durable consumer. Optional.
	DeadLetterStore *deadletter.Store

	// Concurrency is how many handlers run concurrently. Each needs a connection from the Guard's pool, unless they share
	// transactions through txidem.GroupBy. Default 1.
	Concurrency int

	// Timeout cancels the handler's context and stops extending its message, so the server redelivers the message of a
	// handler that hangs. It includes the waits for a connection and for a concurrent duplicate: allow half a minute more
	// than the handler needs. Default 5 minutes ([DefaultTimeout]).
	Timeout time.Duration

	// GiveUpAfter is the delivery in which a failing message is dead-lettered. The server also counts deliveries that ended in
	// a crash or were released at shutdown, so leave a margin. Default: one less than the consumer's MaxDeliver, or never.
	GiveUpAfter int

	// Logger receives failures, dead letters, pauses and broker errors. Default slog.Default().
	Logger *slog.Logger

	// Backoff sets the delay between attempts. Default: one second, doubling up to a minute.
	Backoff txidem.Backoff

	// Health receives the consumer's state, for a readiness probe. Optional.
	Health *txidem.Health

	// Observer receives retries, dead letters and pauses, for metrics. Optional.
	Observer txidem.ConsumerObserver
}

// policy validates the configuration and returns the policy for a consumer.
func (c *Config) policy(source string) (*consume.Consumer, error) {
	if err := c.validateDestination(); err != nil {
		return nil, err
	}
	return consume.New(consume.Config{
		Package:     "natstx",
		Info:        txidem.ConsumerInfo{Broker: "nats", Source: source},
		Concurrency: c.Concurrency,
		Timeout:     c.Timeout,
		GiveUpAfter: c.GiveUpAfter,
		Backoff:     c.Backoff,
		Logger:      cmp.Or(c.Logger, slog.Default()).With("consumer", source),
		Health:      c.Health,
		Observer:    c.Observer,

		DeadLetterStore: c.DeadLetterStore,
	})
}

func (c *Config) validateDestination() error {
	switch {
	case c.DeadLetterStore != nil && c.DeadLetter != "":
		return consume.ErrTwoDestinations
	case c.DeadLetterStore != nil:
		return nil
	case slices.Contains(strings.Split(c.DeadLetter, "."), ""), strings.ContainsAny(c.DeadLetter, "*> \t\r\n"):
		problem := fmt.Sprintf("is %q: name one subject, such as dead.charges, or set DeadLetterStore instead", c.DeadLetter)
		return &txidem.ConfigError{Field: "DeadLetter", Problem: problem}
	default:
		return nil
	}
}

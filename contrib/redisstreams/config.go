package redistx

import (
	"cmp"
	"fmt"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The defaults of [Config].
const (
	DefaultMinIdle = 30 * time.Second
	DefaultTimeout = consume.DefaultTimeout
)

const (
	packageName = "redistx"

	// minMinIdle leaves a worker on a busy machine enough time to renew its entries.
	minMinIdle = 500 * time.Millisecond
)

// Config configures a consumer. It needs Stream, Group, and either DeadLetter or DeadLetterStore.
type Config struct {
	// Stream is the key of the stream. Required.
	Stream string

	// Group is the consumer group. Create it first, with XGROUP CREATE. Required.
	Group string

	// DeadLetter is the key of the stream for messages that fail permanently. The first dead letter creates it. In a cluster
	// or ring it needs the hash tag of Stream: {charges} and {charges}:dead. Required, unless DeadLetterStore is set.
	DeadLetter string

	// DeadLetterStore keeps those messages in PostgreSQL instead of a stream. The consumer passes the letters that are marked
	// for retry to its handler. Required, unless DeadLetter is set.
	DeadLetterStore *deadletter.Store

	// MinIdle is how long after a worker's last renewal its messages are taken over. It can be shorter than the handler
	// takes. Use the same value throughout a group. At least 500 ms, default 30 s ([DefaultMinIdle]).
	MinIdle time.Duration

	// Concurrency is how many handlers run concurrently. Each needs a connection from the Guard's pool, unless they share
	// transactions through txidem.GroupBy. Default 1.
	Concurrency int

	// Timeout ends the context of an attempt, including its waits for a connection and for a concurrent duplicate, so it
	// should exceed the Guard's InFlightWait. If the handler still does not return, its message is taken over after MinIdle.
	// Default 5 minutes ([DefaultTimeout]).
	Timeout time.Duration

	// GiveUpAfter is the number of failed deliveries after which a message is dead-lettered. A worker's crash counts; system
	// failures and waits for a concurrent duplicate do not. Default: never.
	GiveUpAfter int

	// Logger receives failures, dead letters and pauses. Default slog.Default().
	Logger *slog.Logger

	// Backoff sets the delay before a retry. Default 1 s, doubling up to 1 minute.
	Backoff txidem.Backoff

	// Health receives the consumer's state, for a readiness probe. Optional.
	Health *txidem.Health

	// Observer receives the consumer's events, for metrics. Optional.
	Observer txidem.ConsumerObserver
}

func (c Config) policy() consume.Config {
	return consume.Config{
		Package: packageName, Info: txidem.ConsumerInfo{Broker: "redis", Source: c.Stream + "/" + c.Group},
		Concurrency: c.Concurrency, Timeout: c.Timeout, GiveUpAfter: c.GiveUpAfter, Backoff: c.Backoff,
		Logger: cmp.Or(c.Logger, slog.Default()).With(slog.String("stream", c.Stream), slog.String("group", c.Group)),
		Health: c.Health, Observer: c.Observer, DeadLetterStore: c.DeadLetterStore,
	}
}

// validate returns a *txidem.ConfigError for the first invalid field that the policy does not check.
func (c Config) validate() error {
	switch {
	case c.Stream == "":
		return &txidem.ConfigError{Field: "Stream", Problem: "is empty: name the stream to consume"}
	case c.Group == "":
		return &txidem.ConfigError{Field: "Group", Problem: "is empty: name the consumer group"}
	case c.DeadLetterStore != nil && c.DeadLetter != "":
		return consume.ErrTwoDestinations
	case c.DeadLetterStore != nil && len(c.letterSource()) > deadletter.MaxSource:
		return &txidem.ConfigError{Field: "Stream", Problem: fmt.Sprintf("and Group make a letter's source of %d bytes, and "+
			"DeadLetterStore allows %d: shorten them, or use DeadLetter", len(c.letterSource()), deadletter.MaxSource)}
	case c.DeadLetterStore == nil && (c.DeadLetter == "" || c.DeadLetter == c.Stream):
		return &txidem.ConfigError{Field: "DeadLetter", Problem: fmt.Sprintf(
			"is %q: name another stream, not the source, or set DeadLetterStore instead", c.DeadLetter)}
	case c.MinIdle < minMinIdle:
		return &txidem.ConfigError{Field: "MinIdle", Problem: fmt.Sprintf("is %s, which is too short to distinguish running workers "+
			"from crashed ones: set %s or more; 30s is usual", c.MinIdle, minMinIdle)}
	default:
		return nil
	}
}

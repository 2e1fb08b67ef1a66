package rabbitmqtx

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// DefaultTimeout bounds an attempt when [Config.Timeout] is zero.
const DefaultTimeout = consume.DefaultTimeout

// Config configures [Consume]. It needs either DeadLetter or DeadLetterStore.
type Config struct {
	// DeadLetter is the queue for messages that fail permanently, such as "charges.dead". It must exist and be durable.
	// Required, unless DeadLetterStore is set.
	DeadLetter string

	// DeadLetterStore keeps those messages in PostgreSQL instead, and Consume passes the letters that are marked for retry to
	// the handler. Dead-lettering then publishes nothing. Default: none.
	DeadLetterStore *deadletter.Store

	// Concurrency is how many handlers run concurrently. Each needs a connection from the Guard's pool, unless they share
	// transactions through txidem.GroupBy. The broker delivers one message per handler. Default 1.
	Concurrency int

	// Timeout ends the handler's context. It includes the waits for a database connection and for a concurrent duplicate, so
	// allow half a minute more than the handler needs. The broker's consumer_timeout must exceed three times Timeout, or
	// Timeout plus 10 minutes if that is less. Default 5 minutes ([DefaultTimeout]).
	Timeout time.Duration

	// GiveUpAfter is the number of failed attempts after which a message is dead-lettered. System failures do not count. On a
	// quorum queue, a delivery that ends in a crash or a broken connection does. Default: never.
	GiveUpAfter int

	// Logger receives failed attempts, dead letters, pauses and broker errors. Default slog.Default().
	Logger *slog.Logger

	// Backoff sets the delays between attempts. Delays over a minute need additional delay queues, which Consume declares.
	// The limit is 24 hours. Default: 1 second, doubling up to 1 minute.
	Backoff txidem.Backoff

	// Health receives the consumer's state, for a readiness probe. Default: none.
	Health *txidem.Health

	// Observer receives pauses, retries and dead letters, for metrics. Default: none.
	Observer txidem.ConsumerObserver
}

// validate checks what is specific to RabbitMQ.
func (c Config) validate(queue string) error {
	switch {
	case c.DeadLetter != "" && c.DeadLetterStore != nil:
		return consume.ErrTwoDestinations
	case c.DeadLetter == "" && c.DeadLetterStore == nil:
		return &txidem.ConfigError{Field: "DeadLetter", Problem: "is empty: name a queue, such as charges.dead, or set DeadLetterStore"}
	case c.DeadLetter != "" && c.DeadLetter == queue:
		return &txidem.ConfigError{Field: "DeadLetter", Problem: "is the source queue: use a different one"}
	case isDelayQueue(queue, c.DeadLetter):
		return &txidem.ConfigError{Field: "DeadLetter", Problem: "is a delay queue: name another one"}
	case max(c.Backoff.Initial, c.Backoff.Max) > maxDelay:
		return &txidem.ConfigError{Field: "Backoff", Problem: "exceeds the longest delay queue: set at most 24 hours"}
	default:
		return nil
	}
}

func (c Config) policy(queue string) (*consume.Consumer, error) {
	if err := c.validate(queue); err != nil {
		return nil, err
	}
	return consume.New(consume.Config{
		Package: packageName, Info: txidem.ConsumerInfo{Broker: "rabbitmq", Source: queue},
		Concurrency: c.Concurrency, Timeout: c.Timeout, GiveUpAfter: c.GiveUpAfter, Backoff: c.Backoff,
		Logger: cmp.Or(c.Logger, slog.Default()).With("queue", queue), Health: c.Health, Observer: c.Observer,
		DeadLetterStore: c.DeadLetterStore,
	})
}

package sqstx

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

// Config configures [Consume]. A queue with a redrive policy needs none of it.
type Config struct {
	// DeadLetter is the URL of the standard or FIFO queue for messages that fail permanently. Default: the dead-letter queue
	// of the redrive policy, unless DeadLetterStore is set.
	DeadLetter string

	// DeadLetterStore keeps those messages in PostgreSQL instead, and Consume passes the letters that are marked for retry to
	// the handler. The queue then needs no redrive policy. If it has one, that still limits GiveUpAfter, and SQS still moves
	// messages that exceed maxReceiveCount. Optional.
	DeadLetterStore *deadletter.Store

	// Concurrency is how many handlers run concurrently. Each needs a connection from the Guard's pool, unless they share
	// transactions through txidem.GroupBy. Default 1.
	Concurrency int

	// Timeout bounds one attempt, including the waits for a connection and for a concurrent duplicate, so it should exceed
	// the Guard's InFlightWait. If a handler outlives it, SQS redelivers the message after the VisibilityTimeout. It must be
	// less than 12 hours. Default 5 minutes ([DefaultTimeout]).
	Timeout time.Duration

	// GiveUpAfter is the delivery at which a failing message is dead-lettered. SQS also counts deliveries that were lost or
	// released at shutdown, so leave a margin. Default: the maxReceiveCount of the redrive policy, or no limit without one.
	GiveUpAfter int

	// Logger receives failures, dead letters, pauses and errors from SQS. Default slog.Default().
	Logger *slog.Logger

	// Backoff sets the delay before a retry. SQS delays by whole seconds, and for 12 hours at most. Default: from 1 second to
	// 1 minute.
	Backoff txidem.Backoff

	// Health receives the consumer's state, for a readiness probe. Optional.
	Health *txidem.Health

	// Observer receives pauses, retries and dead letters, for metrics. Optional.
	Observer txidem.ConsumerObserver
}

func (c *Config) policy(queue string) consume.Config {
	return consume.Config{
		Package: "sqstx", Info: txidem.ConsumerInfo{Broker: "sqs", Source: queue},
		Concurrency: c.Concurrency, Timeout: c.Timeout, GiveUpAfter: c.GiveUpAfter, Backoff: c.Backoff,
		Logger: cmp.Or(c.Logger, slog.Default()).With("queue", queue), Health: c.Health, Observer: c.Observer,
		DeadLetterStore: c.DeadLetterStore,
	}
}

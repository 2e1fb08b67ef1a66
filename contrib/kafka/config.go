package kafkatx

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The defaults of [Config].
const (
	DefaultTimeout   = consume.DefaultTimeout
	DefaultBatchSize = 100
)

// Config configures a consumer. It needs either DeadLetter or DeadLetterStore.
type Config struct {
	// DeadLetter is the topic for records that fail permanently, such as "charges.dead". It must exist, and be neither
	// consumed nor compacted. Required, unless DeadLetterStore is set.
	DeadLetter string

	// DeadLetterStore keeps those records in PostgreSQL instead of a topic. The consumer passes the letters that are marked for
	// retry to its handler, out of order and whichever partitions it owns. Required, unless DeadLetter is set.
	DeadLetterStore *deadletter.Store

	// Concurrency is how many handlers run concurrently, each for a different partition, or with ByKey for a different key.
	// Each needs a connection of the Guard's pool, unless they share transactions through txidem.GroupBy. Default 1.
	Concurrency int

	// ByKey processes the records of a partition concurrently, up to Concurrency, and those with equal keys one at a time and
	// in order. Records with a nil key have no order; an empty key is a key like any other.
	//
	// A failing record blocks only its key, until 10,000 records or 16 MB of its partition are unfinished. The offset stays
	// before the first unfinished record, so finished ones after it are redelivered after a restart or a rebalance: every
	// message needs an id. After a dead letter, its key waits until the committed offset has passed it.
	//
	// [ConsumeBatches] rejects it. Default false: a partition's records are processed one at a time.
	ByKey bool

	// BatchSize is the maximum size of a batch of [ConsumeBatches]. Default 100 ([DefaultBatchSize]); capped at
	// [txidem.MaxBatch].
	BatchSize int

	// Timeout ends the context of an attempt, including its waits for a connection and for a concurrent duplicate. Keep it
	// above the Guard's InFlightWait, or that wait counts as a failure. Default 5 minutes ([DefaultTimeout]).
	Timeout time.Duration

	// GiveUpAfter is the number of failed attempts after which a record is dead-lettered. Until then its partition, or with
	// ByKey its key, waits. System failures do not count. The count is kept in memory, and restarts when the partition moves.
	// Default: never.
	GiveUpAfter int

	// Logger receives failed records, pauses and broker errors. Default slog.Default().
	Logger *slog.Logger

	// Backoff sets the delay before a failed record is retried. Default 1 second, doubling up to 1 minute.
	Backoff txidem.Backoff

	// Health tracks whether the consumer is running or paused, for a readiness probe. Optional.
	Health *txidem.Health

	// Observer receives pauses, retries and dead letters. Optional.
	Observer txidem.ConsumerObserver
}

func (c *Config) batchSize() int { return min(cmp.Or(c.BatchSize, DefaultBatchSize), txidem.MaxBatch) }

// policy returns the consumer policy for a source, or a *txidem.ConfigError.
func (c *Config) policy(source string) (*consume.Consumer, error) {
	switch {
	case c.DeadLetter == "" && c.DeadLetterStore == nil:
		return nil, &txidem.ConfigError{Field: "DeadLetter", Problem: "is empty: name a topic, such as charges.dead, or set DeadLetterStore"}
	case c.DeadLetter != "" && c.DeadLetterStore != nil:
		return nil, consume.ErrTwoDestinations
	case c.BatchSize < 0:
		return nil, &txidem.ConfigError{Field: "BatchSize", Problem: "is negative"}
	}
	return consume.New(consume.Config{
		Package: pkg, Info: txidem.ConsumerInfo{Broker: "kafka", Source: source},
		Concurrency: c.Concurrency, Timeout: c.Timeout, GiveUpAfter: c.GiveUpAfter, Backoff: c.Backoff,
		Logger: c.Logger, Health: c.Health, Observer: c.Observer, DeadLetterStore: c.DeadLetterStore,
	})
}

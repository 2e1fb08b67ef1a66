package kafkatx

import (
	"log/slog"
	"math"
	"time"

	"github.com/txidem/txidem-go/txidem"
)

// What a [Config] has where it says nothing.
const (
	DefaultTimeout   = 5 * time.Minute
	DefaultBatchSize = 100
)

// Config says how records are processed. Only DeadLetter is required.
type Config struct {
	// DeadLetter is the topic in which a record is stored that no further try helps, such as "charges.dead". It has to
	// exist, and not be one that is consumed. Required.
	DeadLetter string

	// Concurrency is how many handlers run at once, each for another partition. Each needs a connection of the Guard's pool.
	// Default 1, as in a program that handles what it polls in a loop.
	Concurrency int

	// BatchSize is how many records a batch of [ConsumeBatches] has at most: all of them wait for its COMMIT. Default 100
	// ([DefaultBatchSize]); capped at [txidem.MaxBatch].
	BatchSize int

	// Timeout ends the context of a handler. It bounds all that a try does, the waits for a connection and for a copy in
	// flight too. Give it what the handler needs and half a minute for the rest: where it ends before the Guard's InFlightWait,
	// a copy in flight counts as a failure. Default 5 minutes ([DefaultTimeout]).
	Timeout time.Duration

	// GiveUpAfter is after how many tries a record that goes on to fail is parked. Until then its partition waits for it.
	// The tries are counted by this process, and so from the beginning when the partition moves to another one. While the
	// database is away all records fail: 10 tries take some 5 minutes. Default: never.
	GiveUpAfter int

	// Logger is told of each record that fails, and of what the broker refuses. Default slog.Default().
	Logger *slog.Logger
}

// resolve fills in the defaults.
func (c Config) resolve() Config {
	if c.Concurrency == 0 {
		c.Concurrency = 1
	}
	if c.BatchSize == 0 {
		c.BatchSize = DefaultBatchSize
	}
	c.BatchSize = min(c.BatchSize, txidem.MaxBatch)
	if c.Timeout == 0 {
		c.Timeout = DefaultTimeout
	}
	if c.GiveUpAfter == 0 {
		c.GiveUpAfter = math.MaxInt
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return c
}

// validate returns the first thing that is wrong, as a *txidem.ConfigError.
func (c Config) validate() error {
	switch {
	case c.DeadLetter == "":
		return &txidem.ConfigError{Field: "DeadLetter", Problem: "is empty: name a topic, such as charges.dead"}
	case c.Concurrency < 0:
		return &txidem.ConfigError{Field: "Concurrency", Problem: "is negative"}
	case c.BatchSize < 0:
		return &txidem.ConfigError{Field: "BatchSize", Problem: "is negative"}
	case c.Timeout < 0:
		return &txidem.ConfigError{Field: "Timeout", Problem: "is negative"}
	case c.GiveUpAfter < 0:
		return &txidem.ConfigError{Field: "GiveUpAfter", Problem: "is negative"}
	default:
		return nil
	}
}

package deadletter

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/msgid"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem"
)

// The defaults of [Config].
const (
	DefaultMaxSize      = 64 << 20
	DefaultPollInterval = time.Second
	DefaultLease        = 10 * time.Second
)

// sizeLimit keeps a letter below PostgreSQL's limit of 1 GB per message, even in the text format.
const sizeLimit = 256 << 20

// Config configures a [Store]. Only Consumer is required.
type Config struct {
	// Consumer owns the letters. Use the name in the Guard's Config. Required, unless AllConsumers is set.
	Consumer string

	// AllConsumers makes a Store that lists, counts, retries and discards the letters of every consumer, for tools. It cannot
	// store or process letters. Default false.
	AllConsumers bool

	// Schema is the schema of the table txidem_dead_letters. Default "public".
	Schema string

	// MaxSize limits [Letter.Size], and can be at most 256 MiB. Default 64 MiB ([DefaultMaxSize]).
	MaxSize int

	// PollInterval is how often [Store.Run] looks for marked letters while there are none. Default 1 s ([DefaultPollInterval]).
	PollInterval time.Duration

	// Lease is how long a letter waits after the process that was retrying it has died, or after its retry was postponed. It is
	// renewed while the handler runs. Default 10 s ([DefaultLease]).
	Lease time.Duration

	// Logger receives the result of each retry, and the database errors that Run recovers from. Default slog.Default().
	Logger *slog.Logger
}

func (c Config) withDefaults() Config {
	c.Schema = cmp.Or(c.Schema, sqlgen.DefaultSchema)
	c.MaxSize = cmp.Or(c.MaxSize, DefaultMaxSize)
	c.PollInterval = cmp.Or(c.PollInterval, DefaultPollInterval)
	c.Lease = cmp.Or(c.Lease, DefaultLease)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c
}

// validate returns the first problem as a *txidem.ConfigError.
func (c Config) validate() error {
	return cmp.Or(
		fieldError("Consumer", c.validateConsumer()),
		fieldError("Schema", sqlgen.CheckSchema(c.Schema)),
		fieldError("MaxSize", validateSize(c.MaxSize)),
		fieldError("PollInterval", validateInterval(c.PollInterval)),
		fieldError("Lease", validateInterval(c.Lease)),
	)
}

func (c Config) validateConsumer() error {
	switch {
	case !c.AllConsumers:
		return msgid.Validate(c.Consumer, msgid.MaxConsumer)
	case c.Consumer != "":
		return errors.New("is set together with AllConsumers: remove one of them")
	default:
		return nil
	}
}

func validateSize(size int) error {
	if size < 0 || size > sizeLimit {
		return fmt.Errorf("is %d: it must be between 1 and %d bytes", size, sizeLimit)
	}
	return nil
}

func validateInterval(d time.Duration) error {
	if d < time.Millisecond {
		return fmt.Errorf("is %s: set at least 1ms, or 0 for the default", d)
	}
	return nil
}

func fieldError(field string, problem error) error {
	if problem == nil {
		return nil
	}
	return &txidem.ConfigError{Field: field, Problem: problem.Error()}
}

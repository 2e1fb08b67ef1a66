package txidem

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/msgid"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/internal/sqltext"
)

// The defaults of [Config]. Together they fit the 30-second ack deadline of SQS and NATS JetStream.
const (
	DefaultInFlightWait = 5 * time.Second
	DefaultMaxAttempts  = 5
	DefaultMaxTime      = 10 * time.Second
)

// DefaultIdleLimit is the default of [Config.IdleLimit].
const DefaultIdleLimit = 5 * time.Minute

// Config configures a [Guard]. Only Consumer is required. See docs/configuration.md.
type Config struct {
	// Consumer names the logical consumer, such as "ledger" or "email". Records are keyed by message id and consumer, so all
	// instances of one consumer together process each message once. Renaming it makes every message new. It is stored
	// verbatim, and must be 1 to 255 bytes of UTF-8 without NUL. Required.
	Consumer string

	// Schema is the schema of the record table, at most 63 bytes. search_path is not used. Default "public".
	Schema string

	// Table is the name of the record table, at most 52 bytes. Default "txidem_messages", or "babelqueue_idempotency" for
	// [LayoutBabelQueue].
	Table string

	// InFlightWait is how long a claim waits for a concurrent delivery of the same message before it fails with [ErrInFlight].
	// A short wait frees the worker sooner, and a long one saves redeliveries. The wait can be one second longer if the table
	// is locked or several deliveries claim in turn. It is rounded up to a millisecond, must be under 25 days, and cannot be
	// disabled. Default 5 s ([DefaultInFlightWait]).
	InFlightWait time.Duration

	// RequireID rejects a message with an empty id with [ErrInvalidID]. Set it if every producer sets an id. Default false:
	// such a message runs without deduplication, and its outcome is [Unguarded].
	RequireID bool

	// TxOptions configure the handler's transaction, such as its isolation level. A read-only AccessMode and a CommitQuery are
	// rejected. A BeginQuery must be one statement that starts with BEGIN or START. Default: the session's settings.
	TxOptions pgx.TxOptions

	// IdleLimit is the idle_in_transaction_session_timeout of the handler's transaction. It frees the message and the locks of
	// a frozen or disconnected worker, which TCP can take hours to notice. Raise it if a handler can pause for longer between
	// two statements. A stricter setting of the session still applies. It is rounded up to a millisecond, must be under 25
	// days, and cannot be disabled. Default 5 minutes ([DefaultIdleLimit]).
	IdleLimit time.Duration

	// Retry limits the retries within one delivery. Default: see [RetryPolicy].
	Retry RetryPolicy

	// Retention is how long redeliveries of a message are skipped, counted from its claim by the server's clock. It must
	// outlast the last possible redelivery; see [RetentionFloor] and docs/retention.md. An older record has expired, whether
	// or not [Guard.Sweep] has deleted it. Raising Retention does not restore deleted records, but with schema version 4 their
	// messages are rejected with [ErrTooOld] if their time is known. It is rounded up to a second. Default 0: forever.
	Retention time.Duration

	// Floor is the minimum for a nonzero Retention, which [New] enforces. Default: the time that one delivery can take.
	Floor RetentionFloor

	// Layout is the kind of table that the migrations created. Default [LayoutPlain].
	Layout Layout

	// Former names a table in the same schema that Table is replacing: a plain table for [LayoutPartitioned], or the table of
	// BabelQueue's Go or PHP store for [LayoutPlain]. Claims check and write both tables, so instances with and without Former
	// can run side by side. It cannot be combined with RunTooOld or leases. See [Guard.Move]. Default: none.
	Former string

	// MessageTime returns the creation time that a message id contains, as [TimeOfUUIDv7] and [TimeOfULID] do. [TimeOf] and
	// [WithMessageTime] take precedence, but Seen, Remember, Forget and Move have only this function.
	//
	// With a Retention, a known time extends the guarantee: an older message without a record is rejected with [ErrTooOld]
	// instead of running again. One more than five minutes ahead is rejected with [ErrFromFuture]. Default nil.
	MessageTime func(id string) (made time.Time, known bool)

	// RunTooOld processes a message that would be rejected with [ErrTooOld], and sets [DeliveryEvent.TooOld]. Use it if losing
	// an effect is worse than repeating it. It requires a Retention. Default false.
	RunTooOld bool

	// Observer receives the outcome of every delivery. [SlogObserver] logs them. Default none.
	Observer Observer

	// Tracer receives each step of a delivery. Package contrib/otel has one for OpenTelemetry. Default none.
	Tracer Tracer

	// AcceptFindings lists findings that [Guard.Check] does not report, by [CheckError.Name]. Use it for a setting that is
	// safe on your platform, such as "full_page_writes" on storage that cannot tear a page. An unknown name matches nothing.
	// "table" and "server_version" are rejected, because Check stops at them. Default none.
	AcceptFindings []string
}

// Layout is the kind of a record table. docs/layouts.md lists the features of each.
type Layout int

const (
	// LayoutPlain is a single table. [Guard.Sweep] deletes its expired records.
	LayoutPlain Layout = iota

	// LayoutPartitioned is partitioned by message time, so that expired records are removed by dropping a partition. Use it
	// when deleting rows is too expensive. The time is part of the key: every message needs one ([Config.MessageTime]), and two
	// messages with the same id and different times are distinct. See docs/partitions.md.
	LayoutPartitioned

	// LayoutBabelQueue is the table of BabelQueue's Go store, by default named babelqueue_idempotency. Each library recognizes
	// the other's records until their expires_at, so a fleet can switch one instance at a time. The table has no consumer
	// column, so each consumer needs its own. It does not support leases, fingerprints or stored results. For the PHP store's
	// table, use [Config.Former]. See docs/babelqueue.md.
	LayoutBabelQueue

	// LayoutDistributed is a [LayoutPlain] table that Citus distributes by message_id. A claim goes to one worker, and the
	// handler can write to any table of the cluster. It needs schema version 3, and does not support [Config.Former]. See
	// docs/engines.md.
	LayoutDistributed
)

// descriptor treats an invalid value as LayoutPlain.
func (l Layout) descriptor() *layout.Layout { return cmp.Or(layout.Of(l), layout.Plain) }

func (l Layout) validate() error {
	if layout.Of(l) == nil {
		return fmt.Errorf("is %d: it must be one of the Layout constants", l)
	}
	return nil
}

// RetryPolicy limits the retries within one delivery, or within each part of a batch. The handler runs again, in a new
// transaction, after:
//
//   - a serialization failure or deadlock (SQLSTATE 40001, 40P01) in COMMIT or in the chain of the handler's error;
//   - a lost connection or a write to a standby, if nothing was committed;
//   - a prepared statement that became invalid (26000, 0A000), at most twice.
//
// The handler's other errors are returned immediately. Pauses are random, with a limit that doubles from 20 ms to 1 s, or to
// 250 ms while the server is unavailable.
type RetryPolicy struct {
	// MaxAttempts is how many times the handler may run. Failures before the handler, such as a dead pooled connection, do not
	// count. Use 1 for a handler that must not run twice in one delivery. Default 5 ([DefaultMaxAttempts]).
	MaxAttempts int

	// MaxTime is how long after the start of a delivery a new attempt may begin. It lets a delivery outlast a database restart
	// or failover. It limits neither the last attempt nor the resolution of an unknown COMMIT, which can take InFlightWait plus
	// five seconds. Default 10 s ([DefaultMaxTime]).
	MaxTime time.Duration
}

func (c Config) withDefaults() Config {
	c.Schema = cmp.Or(c.Schema, sqlgen.DefaultSchema)
	c.Table = cmp.Or(c.Table, c.Layout.descriptor().DefaultTable)
	c.InFlightWait = cmp.Or(c.InFlightWait, DefaultInFlightWait)
	c.IdleLimit = cmp.Or(c.IdleLimit, DefaultIdleLimit)
	c.Retry.MaxAttempts = cmp.Or(c.Retry.MaxAttempts, DefaultMaxAttempts)
	c.Retry.MaxTime = cmp.Or(c.Retry.MaxTime, DefaultMaxTime)
	c.AcceptFindings = slices.Clone(c.AcceptFindings)
	return c
}

// validate returns the first problem as a *ConfigError.
func (c Config) validate() error {
	return cmp.Or(
		fieldError("Consumer", msgid.Validate(c.Consumer, msgid.MaxConsumer)),
		fieldError("Schema", sqlgen.CheckSchema(c.Schema)),
		fieldError("Table", sqlgen.CheckTable(c.Table)),
		fieldError("InFlightWait", sqlgen.CheckTimeout(c.InFlightWait)),
		fieldError("IdleLimit", sqlgen.CheckTimeout(c.IdleLimit)),
		fieldError("TxOptions", validateTxOptions(c.TxOptions)),
		fieldError("AcceptFindings", validateFindings(c.AcceptFindings)),
		fieldError("Retry.MaxAttempts", notNegative(c.Retry.MaxAttempts)),
		fieldError("Retry.MaxTime", notNegative(c.Retry.MaxTime)),
		fieldError("Layout", c.Layout.validate()),
		fieldError("Former", c.validateFormer()),
		c.validateRetention(),
	)
}

// fieldError turns a field's problem into a *ConfigError. It returns nil for nil.
func fieldError(field string, problem error) error {
	if problem == nil {
		return nil
	}
	return &ConfigError{Field: field, Problem: problem.Error()}
}

func notNegative[N int | time.Duration](n N) error {
	if n < 0 {
		return fmt.Errorf("is %v: it must be positive", n)
	}
	return nil
}

func validateTxOptions(o pgx.TxOptions) error {
	switch word := sqltext.FirstWord(o.BeginQuery); {
	case o.AccessMode == pgx.ReadOnly:
		return errors.New("has AccessMode read only: the claim is a write")
	case o.BeginQuery != "" && word != "BEGIN" && word != "START":
		return errors.New("has a BeginQuery that does not start with BEGIN or START TRANSACTION: the claim would commit on its own")
	case strings.Contains(o.BeginQuery, ";"):
		return errors.New("has a BeginQuery of several statements: run the others in the handler")
	case o.CommitQuery != "":
		return errors.New("has a CommitQuery: remove it, because txidem sends COMMIT itself")
	default:
		return nil
	}
}

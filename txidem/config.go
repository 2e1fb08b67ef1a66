package txidem

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/internal/sqltext"
)

// DefaultInFlightWait is the wait for a copy in flight when [Config.InFlightWait] is zero. It leaves most of the 30
// seconds that brokers commonly give a consumer to ack (SQS and NATS JetStream default to 30 s) to the handler.
const DefaultInFlightWait = 5 * time.Second

// DefaultIdleLimit is how long a transaction may be idle when [Config.IdleLimit] is zero.
const DefaultIdleLimit = 5 * time.Minute

// Config says who processes messages and how. Only Consumer is required.
type Config struct {
	// Consumer is the logical role that processes the messages, such as "ledger" or "email". Records are keyed by message
	// id and consumer: two roles both get a message, all instances of one role share it. Stored verbatim; 1 to 255 bytes of
	// UTF-8 without NUL. Renaming it makes every message new. Required.
	Consumer string

	// Schema is the schema of the record table, at most 63 bytes: the one that package migrations was given. search_path is
	// not used. Default "public".
	Schema string

	// Table is the name of the record table, at most 52 bytes. Package migrations creates it. Default "txidem_messages".
	Table string

	// InFlightWait is how long a claim waits for another copy of the same message that is being processed right now. A short
	// wait frees the worker for other messages and leaves the copy to the broker; a long one saves redeliveries. Past it the
	// delivery fails with ErrInFlight and the broker sends the message again. When copies take over from each other, or the
	// table itself is locked, the end comes up to one second later; see "Pipelines" and "Batches" in the package's
	// documentation for theirs. Positive, rounded up to a millisecond, and under 25 days, which is the longest that
	// PostgreSQL takes; it cannot be off. Default 5 s ([DefaultInFlightWait]).
	InFlightWait time.Duration

	// RequireID refuses messages with an empty id by ErrInvalidID. For consumers whose producers all set one: a missing id
	// is then a bug to be seen, not a message to be run without protection. Default false: such a message runs, Unguarded.
	RequireID bool

	// TxOptions are for the handler's transaction: its isolation level, or a BeginQuery. Refused are a read-only AccessMode,
	// a CommitQuery, and a BeginQuery that does not begin with BEGIN or START, or has a semicolon in it. Default: what the
	// session has, READ COMMITTED unless the server was told otherwise.
	TxOptions pgx.TxOptions

	// IdleLimit is how long the handler may leave its transaction without a statement before the server ends it
	// (idle_in_transaction_session_timeout). It frees the message, and the locks, of a worker that froze or was cut off from
	// the network; without it they are held until the TCP connection is given up, which can take hours. A stricter
	// setting of the session stays in force. A handler that is alive and needs longer between two statements fails, with an
	// error that names the limit: raise it for that. Positive, rounded up to a millisecond, and under 25 days; it cannot be
	// off. Default 5 minutes ([DefaultIdleLimit]).
	IdleLimit time.Duration

	// Retry bounds the retries inside one delivery. Default: see [RetryPolicy].
	Retry RetryPolicy

	// Retention is how long a record makes a duplicate, by the server's clock and from the claim that processed the message.
	// After that it has expired: a message delivered again is processed again, whether or not [Guard.Sweep] has removed the
	// record by then. It has to outlast the last redelivery that the broker can make, see [RetentionFloor]. A longer one,
	// set later, brings nothing back that was removed under the shorter one; with version 4 of package migrations, such
	// a message is rejected with ErrTooOld if its time is known. Rounded up to a second. Default 0: for ever.
	Retention time.Duration

	// Floor is what Retention has to outlast: a shorter one is refused, with the sum written out. Without a Retention it has
	// no effect. Default: the time that a delivery itself can take; see "Time" in the package's documentation.
	Floor RetentionFloor

	// Layout is what the table looks like: as package migrations was told to make it. Default [LayoutPlain].
	Layout Layout

	// Former is another table, in the same schema, from which this one takes over: with [LayoutPartitioned] the plain one,
	// with [LayoutPlain] that of BabelQueue's Go or PHP store. A record in either makes a duplicate, and each new one is made
	// in both, so that instances that know of the move work alongside others that do not. Not together with RunTooOld or
	// leases. See [Guard.Move]. Default: none.
	Former string

	// MessageTime returns when a message was made, where its id says so: [TimeOfUUIDv7] and [TimeOfULID] are for that.
	// Others give the time by [TimeOf] or [WithMessageTime]; Seen, Remember and Forget know it from here only. With the
	// time, and a Retention, the promise has no end: a message that is older than Retention, by the server's clock, and has
	// no record is refused with ErrTooOld, since its record may have expired. One from more than five minutes ahead is
	// refused with ErrFromFuture. A message whose time is not known is processed again when its record has expired. Default
	// nil: no id has a time.
	MessageTime func(id string) (made time.Time, known bool)

	// RunTooOld has a message that is older than Retention processed instead of refused: for effects whose loss is worse
	// than their repetition. The observer is told by [DeliveryEvent.TooOld]. Default false.
	RunTooOld bool

	// Observer is told what became of every message; see [SlogObserver] for one that logs. Default none.
	Observer Observer

	// Tracer is told of each step of a delivery, for traces; contrib/otel has one for OpenTelemetry. Default none.
	Tracer Tracer

	// AcceptFindings lists findings that [Guard.Check] does not report, by [CheckError.Name]. Use it for a setting that is
	// safe on your platform, such as "full_page_writes" on storage that cannot tear a page. An unknown name matches nothing.
	// "table" and "server_version" are rejected, because Check stops at them. Default none.
	AcceptFindings []string
}

// resolve fills in the defaults.
func (c Config) resolve() Config {
	if c.Schema == "" {
		c.Schema = sqlgen.DefaultSchema
	}
	if c.Table == "" && c.Layout == LayoutBabelQueue {
		c.Table = sqlgen.DefaultBabelQueueTable
	}
	if c.Table == "" {
		c.Table = sqlgen.DefaultTable
	}
	if c.InFlightWait == 0 {
		c.InFlightWait = DefaultInFlightWait
	}
	if c.IdleLimit == 0 {
		c.IdleLimit = DefaultIdleLimit
	}
	c.Retry = c.Retry.resolve()
	c.AcceptFindings = slices.Clone(c.AcceptFindings)
	return c
}

// beginQuery is what begins a transaction with these options.
func beginQuery(o pgx.TxOptions) string {
	if o.BeginQuery != "" {
		return o.BeginQuery
	}
	level := ""
	if o.IsoLevel != "" {
		level = "isolation level " + string(o.IsoLevel)
	}
	return sqlgen.Begin(level, string(o.AccessMode), string(o.DeferrableMode))
}

// validate returns the first thing that is wrong, as a *ConfigError.
func (c Config) validate() error {
	return cmp.Or(
		refusal("Consumer", keyProblem(c.Consumer, maxConsumerBytes)),
		refusal("Schema", textOf(sqlgen.CheckSchema(c.Schema))),
		refusal("Table", textOf(sqlgen.CheckTable(c.Table))),
		refusal("InFlightWait", textOf(sqlgen.CheckTimeout(c.InFlightWait))),
		refusal("IdleLimit", textOf(sqlgen.CheckTimeout(c.IdleLimit))),
		refusal("TxOptions", txOptionsProblem(c.TxOptions)),
		refusal("AcceptFindings", acceptanceProblem(c.AcceptFindings)),
		c.Retry.validate(), c.validateLayout(), c.validateRetention(),
	)
}

// refusal makes a *ConfigError of what is wrong with a field, and nil of nothing.
func refusal(field, problem string) error {
	if problem == "" {
		return nil
	}
	return &ConfigError{Field: field, Problem: problem}
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func txOptionsProblem(o pgx.TxOptions) string {
	word := sqltext.FirstWord(o.BeginQuery)
	switch {
	case o.AccessMode == pgx.ReadOnly:
		return "has AccessMode read only: the claim is a write"
	case o.BeginQuery != "" && word != "BEGIN" && word != "START":
		return "has a BeginQuery that does not begin with BEGIN or START TRANSACTION: the claim would be committed by itself"
	case strings.Contains(o.BeginQuery, ";"):
		return "has a BeginQuery of several statements: leave the others to the handler"
	case o.CommitQuery != "":
		return "has a CommitQuery: the end of the transaction is txidem's"
	default:
		return ""
	}
}

// Option is an option for the deliveries of one message each. Every Option is a [BatchOption] too.
type Option interface {
	BatchOption
	apply(o *options)
}

// BatchOption is an option of [Guard.ProcessBatch] and [WrapBatch].
type BatchOption interface {
	applyToBatch(o *options)
}

type options struct {
	facts
	observer   Observer
	savepoints bool
	codec      ResultCodec
	fallback   func(result []byte) bool
}

type option func(*options)

func (f option) apply(o *options)        { f(o) }
func (f option) applyToBatch(o *options) { f(o) }

type batchOption func(*options)

func (f batchOption) applyToBatch(o *options) { f(o) }

// WithObserver sets the observer in place of [Config.Observer]. It is the way to observe [WrapSeen] over a Store that has
// no Config, and to tell the deliveries of one handler from those of the others that share a Guard.
func WithObserver(obs Observer) Option { return option(func(o *options) { o.observer = obs }) }

// WithSavepoints has the messages of a batch that fail found with a savepoint for each message, in one transaction, instead
// of trying halves of the batch in transactions of their own. It is for batches in which several messages fail, and
// handlers that work message by message anyway: h is called with one message at a time then, and each costs two round trips
// more. The first attempt is for the whole batch all the same. What a savepoint cannot tell apart, a COMMIT that is refused
// or a message that loses the transaction, is looked for in halves after that. The role needs DELETE on the table.
func WithSavepoints() BatchOption { return batchOption(func(o *options) { o.savepoints = true }) }

// collect applies the options to what the Config says. nil options are passed over.
func collect(observer Observer, opts []Option) options {
	if len(opts) == 0 {
		return options{observer: observer} // which takes no allocation
	}
	o := options{observer: observer}
	for _, opt := range opts {
		if opt != nil {
			opt.apply(&o)
		}
	}
	return o
}

// collectBatch is collect for a batch.
func collectBatch(observer Observer, opts []BatchOption) options {
	o := options{observer: observer}
	for _, opt := range opts {
		if opt != nil {
			opt.applyToBatch(&o)
		}
	}
	return o
}

package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// The errors of this package, for errors.Is. An error that the handler returned comes back as it is, or first in a chain.
var (
	// ErrInvalidID is returned when the message id cannot be stored, or is empty and [Config.RequireID] is set. Nothing was
	// sent to the server and the handler did not run. Not [Retryable]; an [*IDError] has the reason.
	ErrInvalidID = errors.New("txidem: invalid message id")

	// ErrInFlight is returned when another copy of the message was still being processed after the wait for it, which is
	// [Config.InFlightWait], in a batch once for all messages; or when the table was locked or the server silent for as
	// long; or when the message's record has no processed_at, which is a lease that has not ended, or another program that
	// holds the message. The handler did not run, or nothing of what it queued in a pipeline, and nothing is stored: have
	// the message redelivered.
	ErrInFlight = errors.New("txidem: message is in flight")

	// ErrCommitUnknown is returned when the connection broke while COMMIT was under way and it could not be found out
	// whether the transaction was committed. Have the message redelivered: if it was, the redelivery is a Duplicate. For a
	// message without an id nothing can find out, and a redelivery runs the handler again.
	ErrCommitUnknown = fault.AsSystem(errors.New("txidem: outcome of COMMIT is unknown"))

	// ErrTxAborted is returned when a statement of the handler failed on the server and the handler returned nil all the
	// same: the statement's error is in the chain. PostgreSQL would have turned the COMMIT into a rollback, so it was not
	// sent. Nothing is stored.
	ErrTxAborted = errors.New("txidem: the transaction is aborted")

	// ErrNoTable is returned when the record table does not exist. Apply the migrations.
	ErrNoTable = fault.AsOutage(errors.New("txidem: record table does not exist"))

	// ErrNoRecord is returned when the claim inserted nothing and there is no record either: the record was deleted at this
	// very moment, or a trigger, rule or row security policy on the table keeps rows out. The handler did not run, or
	// nothing of what it queued in a pipeline.
	ErrNoRecord = fault.AsSystem(errors.New("txidem: claim made no record"))

	// ErrTooOld is returned when the message has no record and is older than [Config.Retention], or than records that were
	// removed under a shorter retention: it may have been processed before. The handler did not run. Not [Retryable]. See
	// [Config.RunTooOld].
	ErrTooOld = Permanent(errors.New("txidem: the message is older than the retention, and may have been processed before: " +
		"park it, and use Replay if it is to run"))

	// ErrNoMessageTime is returned with [LayoutPartitioned] for a message whose time is not known. Nothing was sent, and the
	// handler did not run. Not [Retryable].
	ErrNoMessageTime = Permanent(errors.New("txidem: the time of the message is not known, and the table is partitioned " +
		"by it: set Config.MessageTime, or give the time by TimeOf"))

	// ErrNoPartition is returned when the table has no partition for the time of the message. The handler did not run. Run
	// Maintain of package migrations. It is [Retryable], unless the message is more than two days old and precedes the first
	// partition: only the first run of Maintain creates those, so it has to know the longest retention.
	ErrNoPartition = fault.AsSystem(errors.New("txidem: there is no partition for the time of the message"))

	// ErrFromFuture is returned when the time of the message is more than five minutes ahead of the server's clock: its
	// record would expire while it can still come again. The handler did not run. Not [Retryable]: correct the producer's
	// clock.
	ErrFromFuture = Permanent(errors.New("txidem: the time of the message is in the future: correct the producer's clock"))
)

// Programming errors. A delivery that ends in one stores nothing, unless the error says otherwise.
var (
	// ErrMisuse matches every programming error. It is [Retryable] for a setup problem: a nil handler, or a Guard, option or
	// argument that does not fit the call. It is permanent for a handler that misuses its transaction or pipeline: the errors
	// below, COPY FROM STDIN or a callback for an empty statement in a pipeline, and queuing after the pipeline was sent.
	ErrMisuse = handlertx.ErrMisuse

	// ErrTxControl is returned when the handler ended the transaction, or tried to: Commit and Rollback belong to txidem. A
	// handler that calls Rollback and returns an error gets what it wants, and its own error. Nothing is stored but what a
	// hidden COMMIT of the handler stored itself, and the record with it: the redelivery is then a Duplicate.
	ErrTxControl = handlertx.ErrTxControl

	// ErrTxBusy is returned when the handler used the transaction twice at a time: it began a statement while the rows or
	// results of another were open, or from another goroutine, or returned before they were closed. Nothing is stored. It is
	// [Retryable] if the delivery's context had ended.
	ErrTxBusy = handlertx.ErrTxBusy

	// ErrAlreadyClaimed is returned when the message is claimed a second time by its own handler, or in a transaction that
	// has claimed it already. It is never a duplicate: the work is not committed yet.
	ErrAlreadyClaimed = handlertx.Misuse("txidem: message already claimed in this transaction")
)

// errSwept is ErrTooOld for a message that is within this Guard's retention.
var errSwept = fmt.Errorf("%w (records of its age were removed under a shorter retention than this instance's)", ErrTooOld)

// IDError says why a message id was refused. errors.Is(err, ErrInvalidID) holds for it.
type IDError struct {
	ID      string // the id, verbatim: it may be invalid UTF-8
	Problem string // what is wrong with it
}

func (e *IDError) Error() string {
	return fmt.Sprintf("%v: id %s %s: fix the producer, or route the message to a dead letter queue",
		ErrInvalidID, shown(e.ID), e.Problem)
}

// Is makes errors.Is(err, ErrInvalidID) true.
func (e *IDError) Is(target error) bool { return target == ErrInvalidID }

// InFlightError says which message was in flight. errors.Is(err, ErrInFlight) holds for it.
type InFlightError struct {
	ID       string        // the message id, verbatim
	Consumer string        // of the Guard
	Wait     time.Duration // Config.InFlightWait, or 0 when the message's record has no processed_at
	Cause    string        // what held it, as far as the server said

	copy    bool // it was a copy of the message, as the server said
	stalled bool // the table was locked, or the server did not respond
}

func (e *InFlightError) Error() string {
	return fmt.Sprintf("%v: id %s, consumer %q: %s: have it redelivered", ErrInFlight, shown(e.ID), e.Consumer, e.Cause)
}

// Is makes errors.Is(err, ErrInFlight) true.
func (e *InFlightError) Is(target error) bool {
	return target == ErrInFlight || e.stalled && target == fault.ErrOutage
}

// ConfigError says which field of a Config was refused.
type ConfigError struct {
	Field   string // the field's name
	Problem string // what is wrong with it
}

func (e *ConfigError) Error() string { return "txidem: Config: " + e.Field + " " + e.Problem }

// claimError translates an error of the claim. expired says that it took longer than claimTime.
func (g *Guard) claimError(ctx context.Context, expired bool, id string, err error) error {
	if expired && ctx.Err() == nil {
		return g.stalled(id, "no answer to the claim: copies took over from each other, the table is locked, "+
			"or the server is unavailable")
	}
	if waitedInVain(err) && ctx.Err() == nil {
		return g.lockedOut(id, err)
	}
	if pgerr.HasText(err, sqlgen.SweptText) {
		swept := g.inFlight(id, "its record was removed during the claim")
		swept.copy = true // it concerns one message, not its whole batch
		return swept
	}
	return g.explain(ctx, "claim", err)
}

// waitedInVain reports whether the server has ended a statement's wait for a lock: by lock_timeout, or by a
// statement_timeout that is shorter, or because somebody canceled it.
func waitedInVain(err error) bool {
	state := pgerr.State(err)
	return state == pgerr.LockNotAvailable || state == pgerr.QueryCanceled
}

// lockedOut says what a claim waited for in vain.
func (g *Guard) lockedOut(id string, err error) error {
	onTable := pgerr.OnTable(err) && !g.distributed() // Citus does not pass on what tells the two apart
	canceled := pgerr.State(err) == pgerr.QueryCanceled
	cause := "a copy of it is being processed"
	switch {
	case onTable && canceled:
		cause = "the claim was canceled before it had an answer, by a short statement_timeout perhaps"
	case onTable:
		cause = "the table is locked, by a migration perhaps"
	case canceled:
		cause += ", and statement_timeout, or a cancel, has ended the wait"
	}
	e := g.inFlight(id, cause)
	e.copy, e.stalled = !onTable, onTable
	return e
}

// ofCopy reports whether a message was in flight because of a copy of it, and not of a table that was locked.
func ofCopy(err error) bool {
	var inFlight *InFlightError
	return errors.As(err, &inFlight) && inFlight.copy
}

func (g *Guard) inFlight(id, cause string) *InFlightError {
	return &InFlightError{ID: id, Consumer: g.cfg.Consumer, Wait: g.cfg.InFlightWait, Cause: cause}
}

// explain adds to an error of one of our statements what was being done and, where it is known, the next step.
func (g *Guard) explain(ctx context.Context, doing string, err error) error {
	state := pgerr.State(err)
	if state == pgerr.UndefinedTable || state == pgerr.InsufficientRight {
		g.horizons.Store(0) // it may be about a horizon table, which the next claim can do without
	}
	switch {
	case state == pgerr.UndefinedTable:
		return g.noTable(err)
	case state == pgerr.NoSuchKey, state == pgerr.UndefinedColumn:
		return fmt.Errorf("txidem: %s: %w: not all migrations are applied to %s, or Config.Layout is not that of it, or it was "+
			"made by hand", doing, err, g.tableName())
	case state == pgerr.CheckViolation && g.partitioned():
		return g.noPartition(ctx, err)
	case state == pgerr.InsufficientRight:
		return fmt.Errorf("txidem: %s: %w: on %s Process needs SELECT and INSERT; a Retention, Forget, Replay, WithSavepoints "+
			"and leases need DELETE, and the sweeper, leases and results UPDATE", doing, err, g.tableName())
	default:
		return withContext(ctx, doing, err)
	}
}

// withReadOnly adds to the server's refusal of a read-only transaction where that comes from, as far as the session has
// reported it. conn is nil for database/sql.
func withReadOnly(conn *pgx.Conn, err error) error {
	if pgerr.State(err) != pgerr.ReadOnly {
		return err
	}
	reported := func(string) string { return "" }
	if conn != nil {
		reported = conn.PgConn().ParameterStatus
	}
	standby, byDefault := reported("in_hot_standby"), reported("default_transaction_read_only")
	why := "the server is a standby, or default_transaction_read_only is on, or the transaction was begun READ ONLY: " +
		"Check says which"
	switch {
	case standby == "on":
		why = "the server is a standby: connect to the primary"
	case byDefault == "on":
		why = "default_transaction_read_only is on: set Config.TxOptions.AccessMode to pgx.ReadWrite, or begin a transaction of " +
			"your own READ WRITE"
	case standby == "off" && byDefault == "off":
		why = "the transaction was begun READ ONLY: claim in one that may write"
	}
	return fmt.Errorf("%w: %s", err, why)
}

func (g *Guard) noTable(err error) error {
	return fmt.Errorf("%w: %w: apply the migrations to schema %q, with a migrations.Config that names the same table and "+
		"layout, or correct Schema, Table and Former of the Config", ErrNoTable, err, g.cfg.Schema)
}

// keyed adds the key to one of the package's errors.
func (g *Guard) keyed(err error, id string) error {
	return fmt.Errorf("%w: id %s, consumer %q", err, shown(id), g.cfg.Consumer)
}

// withContext says what was being done, in one line, and makes sure that an ended context is found in the chain.
func withContext(ctx context.Context, doing string, err error) error {
	err = pgerr.InOneLine(err)
	if ctxErr := ctx.Err(); ctxErr != nil && !errors.Is(err, ctxErr) {
		return fmt.Errorf("txidem: %s: %w: %w", doing, ctxErr, err)
	}
	return fmt.Errorf("txidem: %s: %w", doing, err)
}

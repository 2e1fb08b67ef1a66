package txidem

import (
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/msgid"
)

// The errors of a delivery. Match them with errors.Is; docs/errors.md lists the remedies. A handler's own error is returned
// unchanged, or first in a chain.
var (
	// ErrInvalidID means that the message id cannot be stored, or is empty and [Config.RequireID] is set. Nothing was sent to
	// the server. It is permanent, and an [*IDError] has the reason.
	ErrInvalidID = fault.ErrInvalidID

	// ErrInFlight means that another delivery of the message was still in progress after [Config.InFlightWait], that the
	// message is leased, or that the table was locked or the server unresponsive for that long. Do not ack the message:
	// retry it. An [*InFlightError] has the cause.
	ErrInFlight = fault.ErrInFlight

	// ErrCommitUnknown means that the connection broke during COMMIT and the outcome could not be determined. Retry the
	// message: if it was committed, the redelivery is a Duplicate. A message without an id runs again. The chain
	// includes the reason why the outcome could not be determined, which can be [ErrInFlight].
	ErrCommitUnknown = fault.ErrCommitUnknown

	// ErrNotReplicated means that the record may be committed on the primary, but no synchronous standby has confirmed it, so
	// a failover could still lose the record and the effect together. Retry the message: it is then a Duplicate, or runs again
	// if both were lost. The error also matches [ErrCommitUnknown]. See docs/replication.md.
	ErrNotReplicated = fault.ErrNotReplicated

	// ErrTxAborted means that the handler returned nil although one of its statements had failed on the server. The
	// statement's error is in the chain. Nothing is stored.
	ErrTxAborted = fault.ErrTxAborted

	// ErrNoTable means that the record table does not exist. Apply the migrations.
	ErrNoTable = fault.ErrNoTable

	// ErrNoRecord means that claims repeatedly neither inserted nor found a record. Usually a trigger, rule or row security
	// policy suppresses it, which [Guard.Check] reports. Nothing is stored.
	ErrNoRecord = fault.AsSystem(errors.New("txidem: the claim created no record: run Guard.Check"))

	// ErrTooOld means that the message has no live record and is older than [Config.Retention], or than records that were
	// deleted under a shorter retention. It may have been processed before. It is permanent; see [Config.RunTooOld].
	ErrTooOld = Permanent(errors.New("txidem: the message is older than the retention, and may have been processed before: " +
		"dead-letter it, or use Replay to run it"))

	// ErrNoMessageTime means that the table has [LayoutPartitioned] and the message's time is unknown. It is permanent.
	ErrNoMessageTime = Permanent(errors.New("txidem: the message has no time, which a partitioned table requires: " +
		"set Config.MessageTime, or pass TimeOf"))

	// ErrNoPartition means that the table has no partition for the message's time. Run migrations.Maintain. It is [Retryable],
	// unless the message is more than two days old and precedes the first partition. Only the first run of Maintain creates
	// partitions for the past, so that run must be given the longest retention.
	ErrNoPartition = fault.ErrNoPartition

	// ErrFromFuture means that the message's time is more than five minutes ahead of the server's clock, so its record could
	// expire before the message is too old. It occurs only with a Retention or partitions, and is permanent.
	ErrFromFuture = Permanent(errors.New("txidem: the message's time is in the future: correct the producer's clock"))

	// ErrFingerprintMismatch means that a message with the same id and a different fingerprint was processed before; see
	// [WithFingerprint]. It is permanent: correct the producer.
	ErrFingerprintMismatch = Permanent(errors.New("txidem: a message with this id and different content was already " +
		"processed: the producer must give each message its own id"))

	// ErrLeaseLost means that a lease has expired, so another delivery may have the message. Stop the work and retry it.
	ErrLeaseLost = errors.New("txidem: the lease has expired: stop the work, and retry the message")
)

// Programming errors. A delivery that returns one stores nothing, unless noted.
var (
	// ErrMisuse matches the misuse of a delivery. It is [Retryable] for a setup problem: a nil handler, or a Guard, option or
	// argument that does not fit the call. It is permanent for a handler that misuses its transaction or pipeline: the errors
	// below, COPY FROM STDIN or a callback for an empty statement in a pipeline, and queuing after the pipeline was sent.
	ErrMisuse = handlertx.ErrMisuse

	// ErrTxControl means that the handler ended the transaction, or tried to. Calling Rollback and then returning an error is
	// allowed. If the handler committed through tx.Conn or a multi-statement string, the record and the work before that
	// COMMIT are stored, and a redelivery is a Duplicate.
	ErrTxControl = handlertx.ErrTxControl

	// ErrTxBusy means that the handler ran two statements concurrently, or returned with rows or batch results still open. It
	// is [Retryable] if the delivery's context had ended.
	ErrTxBusy = handlertx.ErrTxBusy

	// ErrAlreadyClaimed means that a handler claimed its own message again, or that one transaction claimed a message twice.
	// That is not a duplicate, because the work is not committed yet.
	ErrAlreadyClaimed = handlertx.Misuse("txidem: message already claimed in this transaction")
)

// IDError is an [ErrInvalidID] with its reason.
type IDError struct {
	ID      string // the id, verbatim; it may be invalid UTF-8
	Problem string // what is wrong with it
}

func (e *IDError) Error() string {
	return fmt.Sprintf("%v: id %q %s: fix the producer, or dead-letter the message", ErrInvalidID, msgid.Truncate(e.ID), e.Problem)
}

// Is makes errors.Is(err, ErrInvalidID) true.
func (e *IDError) Is(target error) bool { return target == ErrInvalidID }

// InFlightError is an [ErrInFlight] with its cause. See docs/errors.md#errinflight.
type InFlightError struct {
	ID       string        // the message id, verbatim
	Consumer string        // Config.Consumer
	Wait     time.Duration // Config.InFlightWait, or 0 if the message is leased
	Cause    string        // what blocked the claim, as far as the server reported it

	kind error // fault.ErrContended, fault.ErrOutage or nil
}

func (e *InFlightError) Error() string {
	return fmt.Sprintf("%v: id %q, consumer %q: %s: retry it later, or see docs/errors.md#errinflight if this persists",
		ErrInFlight, msgid.Truncate(e.ID), e.Consumer, e.Cause)
}

// Is makes errors.Is(err, ErrInFlight) true.
func (e *InFlightError) Is(target error) bool {
	return target == ErrInFlight || e.kind != nil && target == e.kind
}

func (g *Guard) inFlight(id string, kind error, cause string) error {
	return &InFlightError{ID: id, Consumer: g.cfg.Consumer, Wait: g.cfg.InFlightWait, Cause: cause, kind: kind}
}

// ConfigError reports an invalid field of a configuration.
type ConfigError struct {
	Field   string // the field's name
	Problem string // what is wrong with it
}

func (e *ConfigError) Error() string { return "txidem: Config: " + e.Field + " " + e.Problem }

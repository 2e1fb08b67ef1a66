package retry

import (
	"errors"
	"fmt"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
)

type rule struct {
	name    string
	phase   Phase
	when    func(*Failure) bool
	then    Decision
	explain func(*Failure) error // nil keeps the failure's own error
}

// The order of the rules within a phase matters.
var rules = []rule{
	{"another delivery in progress", PhaseClaim, contended, StopContended, nil},
	{"record expired or deleted", PhaseClaim, is(fault.ErrClaimAgain), ClaimAgain, nil},
	{"context ended before the handler", PhaseClaim, ctxEnded, Stop, nil},
	{"table locked", PhaseClaim, is(fault.ErrInFlight), StopLocked, nil},
	{"unknown COMMIT without a handler", PhaseClaim, is(fault.ErrCommitUnknown), Stop, nil},
	{"no partition", PhaseClaim, is(fault.ErrNoPartition), StopMessage, nil},
	{"claim on a standby", PhaseClaim, matches(fault.IsStandby), RetryUnavailable, nil},
	{"conflict in the claim", PhaseClaim, matches(pgerr.Conflict), RetrySoon, nil},
	{"dead connection", PhaseClaim, connClosed, RetrySoon, nil},
	{"server unavailable", PhaseClaim, matches(fault.ServerUnavailable), RetryUnavailable, nil},
	{"stale statement in the claim", PhaseClaim, matches(pgerr.Stale), RetryStale, nil},
	{"claim failed", PhaseClaim, always, Stop, nil},

	{"pipeline not sent", PhaseQueue, always, StopMessage, nil},

	{"context ended in the handler", PhaseHandler, ctxEnded, Stop, asInterrupted},
	{"handler ended the transaction", PhaseHandler, endedTx, Stop, nil},
	{"handler misused the transaction", PhaseHandler, misusedTx, StopMessage, nil},
	{"permanent error", PhaseHandler, matches(fault.IsPermanent), StopMessage, nil},
	{"handler timed out", PhaseHandler, both(connClosed, timedOut), StopMessage, withTimeout},
	{"handler wrote to a standby", PhaseHandler, matches(fault.IsStandby), Rerun, nil},
	{"conflict in the handler", PhaseHandler, matches(pgerr.Conflict), Rerun, nil},
	{"server ended the session", PhaseHandler, both(connClosed, matches(pgerr.Fatal)), Rerun, asSystem},
	{"stale statement in the handler", PhaseHandler, matches(pgerr.StalePlan), RerunStale, nil},
	{"connection lost in the handler", PhaseHandler, connLost, Rerun, asSystem},
	{"handler failed", PhaseHandler, always, StopMessage, nil},

	{"unknown COMMIT", PhaseCommit, both(is(fault.ErrCommitUnknown), guarded), Resolve, nil},
	{"unknown COMMIT without an id", PhaseCommit, is(fault.ErrCommitUnknown), StopUnknown, withNoID},
	{"handler swallowed a timeout", PhaseCommit, both(is(fault.ErrConnLost), timedOut), StopMessage, withTimeout},
	{"handler closed the connection", PhaseCommit, both(is(fault.ErrConnLost), closedByHandler), StopMessage, withLost},
	{"connection lost before COMMIT", PhaseCommit, is(fault.ErrConnLost), Rerun, asSystem},
	{"handler swallowed an error", PhaseCommit, is(fault.ErrTxAborted), StopMessage, withSwallowed},
	{"conflict in COMMIT", PhaseCommit, matches(pgerr.Conflict), Rerun, nil},
	{"COMMIT rejected", PhaseCommit, fromServer, StopMessage, nil},
	{"COMMIT not sent", PhaseCommit, always, Stop, nil},

	{"rolled back, context ended", PhaseRolledBack, ctxEnded, Stop, withCtxErr},
	{"rolled back, handler timed out", PhaseRolledBack, timedOut, StopMessage, withTimeout},
	{"rolled back by the server", PhaseRolledBack, rejected, StopMessage, notStored},
	{"rolled back, connection lost", PhaseRolledBack, always, Rerun, notStoredBySystem},
}

func is(target error) func(*Failure) bool {
	return func(f *Failure) bool { return errors.Is(f.Err, target) }
}

func matches(test func(error) bool) func(*Failure) bool {
	return func(f *Failure) bool { return test(f.Err) }
}

func both(a, b func(*Failure) bool) func(*Failure) bool {
	return func(f *Failure) bool { return a(f) && b(f) }
}

func always(*Failure) bool       { return true }
func guarded(f *Failure) bool    { return f.Guarded }
func ctxEnded(f *Failure) bool   { return f.CtxErr != nil }
func connClosed(f *Failure) bool { return f.ConnClosed }
func contended(f *Failure) bool  { return f.CtxErr == nil && errors.Is(f.Err, fault.ErrContended) }
func endedTx(f *Failure) bool    { return errors.Is(f.Use.Misuse, handlertx.ErrEnded) }
func misusedTx(f *Failure) bool  { return f.Use.Misuse != nil }
func fromServer(f *Failure) bool { return pgerr.State(f.Err) != "" }
func rejected(f *Failure) bool   { return fromServer(f) && !pgerr.Fatal(f.Err) }

// timedOut reports whether the server ended the session because the transaction was idle, or open, for too long.
func timedOut(f *Failure) bool { return pgerr.TooSlow(f.Err) || pgerr.TooSlow(f.Use.Lost) }

// closedByHandler reports whether the handler's own context, or an argument that cannot be encoded, closed the connection.
func closedByHandler(f *Failure) bool {
	return f.Use.Lost != nil && (pgerr.OfContext(f.Use.Lost) || pgerr.Unsendable(f.Use.Lost))
}

func connLost(f *Failure) bool {
	return f.Use.Lost != nil && !closedByHandler(f) && !pgerr.OfContext(f.Err)
}

// withTimeout names the limit that the handler exceeded.
func withTimeout(f *Failure) error {
	cause := f.Err
	if !pgerr.TooSlow(cause) {
		cause = f.Use.Lost
	}
	limit := "was idle for longer than IdleLimit or the session's idle_in_transaction_session_timeout"
	if pgerr.State(cause) == pgerr.TransactionTimeout {
		limit = "took longer than transaction_timeout allows"
	}
	err := fmt.Errorf("%w: txidem: nothing is stored: the handler's transaction %s", f.Err, limit)
	if errors.Is(err, cause) {
		return err
	}
	return fmt.Errorf("%w: %w", err, cause)
}

func withSwallowed(f *Failure) error {
	if f.Use.Failed == nil {
		return f.Err
	}
	return fmt.Errorf("%w: %w", f.Err, f.Use.Failed)
}

func withNoID(f *Failure) error {
	return fmt.Errorf("%w: it cannot be determined for a message without an id", f.Err)
}

func withCtxErr(f *Failure) error {
	return fmt.Errorf("txidem: not committed, the context ended: %w: %w", f.CtxErr, f.Err)
}

func notStored(f *Failure) error {
	return fmt.Errorf("txidem: not committed, nothing is stored: %w", f.Err)
}

func notStoredBySystem(f *Failure) error { return fault.AsSystem(notStored(f)) }
func asSystem(f *Failure) error          { return fault.AsSystem(f.Err) }
func asInterrupted(f *Failure) error     { return handlertx.Interrupted(f.Err) }
func withLost(f *Failure) error          { return fmt.Errorf("%w: %w", f.Err, f.Use.Lost) }

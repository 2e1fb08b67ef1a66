// Package retry decides whether a failed attempt is retried within the same delivery, and when.
package retry

import (
	"fmt"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
)

// Phase is how far an attempt got before it failed.
type Phase int

// The phases of an attempt.
const (
	PhaseClaim      Phase = iota // acquiring a connection, BEGIN, the claim or the lookup; any operation without a handler
	PhaseQueue                   // a pipeline's handler failed, or its statements could not be sent
	PhaseHandler                 // the handler, or the statements that it queued
	PhaseCommit                  // COMMIT
	PhaseRolledBack              // a COMMIT of unknown outcome turned out to have failed
)

// Failure describes a failed attempt.
type Failure struct {
	Phase      Phase
	Err        error
	Use        handlertx.Use // how the handler used its transaction
	CtxErr     error         // the error of the caller's context
	ConnClosed bool
	Guarded    bool // there is a claim, so an unknown COMMIT can be resolved
}

// Decision says how a delivery continues after an attempt.
type Decision int

// The decisions. The Stop variants tell a batch whether splitting it can help. The Retry variants follow a failure before the
// handler ran, and do not count as attempts.
const (
	Stop             Decision = iota // return the result
	StopMessage                      // the message or its handler failed, and other messages may succeed
	StopContended                    // the claim timed out waiting for another delivery
	StopLocked                       // the claim timed out waiting for the table, or for several deliveries in turn
	StopUnknown                      // the outcome of COMMIT could not be determined
	Rerun                            // run the handler again
	RerunStale                       // the same after a stale prepared statement, at most twice
	RetrySoon                        // after a conflict or a dead pooled connection
	RetryUnavailable                 // with growing pauses, until the server is back
	RetryStale                       // after a stale prepared statement, at most twice
	ClaimAgain                       // immediately, because the record has changed
	Resolve                          // claim again to determine the outcome of COMMIT
)

// Final reports whether the decision ends the delivery.
func (d Decision) Final() bool { return d <= StopUnknown }

// BlamesMessage reports whether one message may have caused the failure.
func (d Decision) BlamesMessage() bool {
	return d == StopMessage || d == StopContended || d == Rerun || d == RerunStale
}

// Decide applies the first rule that matches. It also returns the error to report if no further attempt is made.
func Decide(f Failure) (Decision, error) {
	r := ruleFor(&f)
	if r.explain != nil {
		f.Err = r.explain(&f)
	}
	if f.Phase == PhaseClaim {
		f.Err = fault.BeforeHandler(f.Err, f.ConnClosed)
	}
	return r.then, f.Err
}

func ruleFor(f *Failure) *rule {
	for i := range rules {
		if r := &rules[i]; r.phase == f.Phase && r.when(f) {
			return r
		}
	}
	panic(fmt.Sprintf("txidem: no rule for phase %d", f.Phase)) // the last rule of each phase matches everything
}

package fault

import (
	"context"
	"errors"
	"fmt"

	"github.com/txidem/txidem-go/internal/pgerr"
)

// Errors that package txidem exports and documents. They are declared here because the packages below it use them too.
var (
	ErrInvalidID     = errors.New("txidem: invalid message id")
	ErrInFlight      = errors.New("txidem: message is in flight")
	ErrTxAborted     = errors.New("txidem: the transaction is aborted")
	ErrCommitUnknown = AsSystem(errors.New("txidem: outcome of COMMIT is unknown"))
	ErrNotReplicated = AsOutage(fmt.Errorf("%w: no synchronous standby has confirmed the record", ErrCommitUnknown))
	ErrNoTable       = AsOutage(errors.New("txidem: record table does not exist"))
	ErrNoPartition   = AsSystem(errors.New("txidem: there is no partition for the message's time"))
)

var (
	// ErrClaimAgain means that a claim inserted nothing, for a reason that will not stop the next one. For example, the
	// record had expired or has since been deleted.
	ErrClaimAgain = errors.New("txidem: the record changed while it was being claimed")

	// ErrConnLost means that the connection broke before COMMIT was sent.
	ErrConnLost = errors.New("txidem: the connection was lost while the handler ran: nothing is stored")

	// ErrSwallowed means that the handler returned nil after one of its statements had aborted the transaction.
	ErrSwallowed = fmt.Errorf("%w: a statement failed and the handler returned nil: return the error, or use a savepoint",
		ErrTxAborted)

	// ErrContended matches an ErrInFlight that waited for another delivery of the message, rather than for the table.
	ErrContended = errors.New("contended")
)

// CommitUnknownError is the ErrCommitUnknown of a COMMIT that got no conclusive response.
type CommitUnknownError struct{ Cause error }

func (e *CommitUnknownError) Error() string { return fmt.Sprintf("%v: %v", ErrCommitUnknown, e.Cause) }

// Is makes errors.Is(err, ErrCommitUnknown) true.
func (e *CommitUnknownError) Is(target error) bool { return target == ErrCommitUnknown }

func (e *CommitUnknownError) Unwrap() error { return e.Cause }

// Wrap names the operation that failed. The result is one line, and matches the context's error if ctx has ended.
func Wrap(ctx context.Context, operation string, err error) error {
	err = pgerr.InOneLine(err)
	if ctxErr := ctx.Err(); ctxErr != nil && !errors.Is(err, ctxErr) {
		return fmt.Errorf("txidem: %s: %w: %w", operation, ctxErr, err)
	}
	return fmt.Errorf("txidem: %s: %w", operation, err)
}

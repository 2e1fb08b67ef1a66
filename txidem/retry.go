package txidem

import (
	"errors"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// permanentError is an error that its handler has called permanent.
type permanentError struct{ err error }

func (p *permanentError) Error() string { return p.err.Error() }

func (p *permanentError) Unwrap() error { return p.err }

// Permanent marks an error of the handler's own as one that comes back with every delivery, such as a command that breaks a
// rule of the business: [Retryable] is false for it, [Settle] says Park, and no attempt follows in the delivery, though a
// batch is still divided to find the message. It returns nil for nil. Text and chain of the error stay as they were.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &permanentError{err: err}
}

func isPermanent(err error) bool {
	var permanent *permanentError
	return errors.As(err, &permanent)
}

// Retryable reports whether delivering the message again can help. It is false for nil and for errors that come back with
// every delivery: an id that cannot be stored ([ErrInvalidID]), a time outside the retention ([ErrTooOld], [ErrFromFuture]),
// a handler that misuses its transaction or pipeline ([ErrMisuse]), and what the handler has marked as [Permanent]. An error
// that is not retryable still means that the message was not processed: dead-letter it, do not just ack it.
//
// It is true for everything else, including the handler's other errors and setup problems: a missing table or privilege, or an
// ErrMisuse for a Guard, option or argument that does not fit the call. The message is valid, and waits for the correction.
func Retryable(err error) bool {
	return err != nil && !errors.Is(err, ErrInvalidID) && !handlertx.PermanentMisuse(err) && !isPermanent(err)
}

// minRetryAfter is the least time to the next delivery: enough for a restart or a failover to make progress, and to keep a
// failing message from turning into a busy loop. maxRetryAfter bounds its growth.
const (
	minRetryAfter = time.Second
	maxRetryAfter = time.Minute
)

// RetryAfter suggests how long to wait before the message is delivered again: [Config.InFlightWait] when a copy of it
// was in flight, and never less than a second, so that a message that fails is not redelivered in a loop. It is 0 for nil
// and for errors that are not [Retryable]. See [Settle] for a time that grows.
func RetryAfter(err error) time.Duration {
	if !Retryable(err) {
		return 0
	}
	var inFlight *InFlightError
	if errors.As(err, &inFlight) {
		return max(inFlight.Wait, minRetryAfter)
	}
	return minRetryAfter
}

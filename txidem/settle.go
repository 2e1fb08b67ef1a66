package txidem

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/txidem/txidem-go/internal/fault"
)

// Action is what a consumer tells its broker about a message. The zero value is none of them.
type Action int

const (
	// Ack means that the message is finished.
	Ack Action = iota + 1

	// Redeliver means that the message should be retried after [Settlement.After].
	Redeliver

	// Park means that the error is permanent: store the message in a dead-letter queue, and then ack it.
	Park
)

// String returns "ack", "redeliver", "park", or "none" for anything else.
func (a Action) String() string {
	switch a {
	case Ack:
		return "ack"
	case Redeliver:
		return "redeliver"
	case Park:
		return "park"
	default:
		return "none"
	}
}

// Settlement is the result of [Settle].
type Settlement struct {
	Action Action // what to tell the broker

	// After is when to deliver the message again; 0 unless Action is Redeliver.
	After time.Duration

	// InFlight is set for [ErrInFlight]: another delivery of the message is in progress. That is not a failure, and should
	// not count towards a delivery limit.
	InFlight bool

	// System is set when the failure is probably not the message's fault: the database is unavailable or read-only; a table,
	// column or privilege is missing; or the error is marked with [Unavailable]. Action is Redeliver. Do not count the
	// delivery towards a limit, and stop fetching until a retry returns a different result.
	System bool
}

// Settle decides whether to ack, retry or dead-letter a message whose handler returned err. deliveries is how many times the
// broker has delivered it, including this time, or 0 if that is unknown. Delays follow the zero [Backoff].
//
// The caller decides how many deliveries are too many: Park only follows from an error that is not [Retryable].
func Settle(err error, deliveries int) Settlement { return Backoff{}.Settle(err, deliveries) }

// Backoff sets the delay before a failed message is retried. The delay doubles with each delivery, and is then shortened by up
// to half at random, so that messages that failed together do not return together. It does not apply to [ErrInFlight], which
// always waits for up to [RetryAfter].
type Backoff struct {
	// Initial is the delay after the first failure. Default 1 s, or Max if that is less.
	Initial time.Duration

	// Max is the longest delay. Default 1 minute, or Initial if that is more.
	Max time.Duration
}

// Settle is the function [Settle] with the delays of b.
func (b Backoff) Settle(err error, deliveries int) Settlement {
	switch {
	case err == nil:
		return Settlement{Action: Ack}
	case !Retryable(err):
		return Settlement{Action: Park}
	}
	s := Settlement{Action: Redeliver, InFlight: errors.Is(err, ErrInFlight), System: fault.Of(err) != fault.Message}
	if s.InFlight {
		s.After = jitter(RetryAfter(err))
	} else {
		s.After = b.Delay(deliveries)
	}
	return s
}

// Delay returns the delay after the given number of failures.
func (b Backoff) Delay(failures int) time.Duration {
	if b.Initial <= 0 {
		b.Initial = minRetryAfter
	}
	if b.Max <= 0 {
		b.Max = max(maxRetryAfter, b.Initial)
	}
	delay := min(b.Initial, b.Max)
	for n := 1; n < failures && delay < b.Max; n++ {
		delay += min(delay, b.Max-delay) // doubles without overflow
	}
	return jitter(delay)
}

func jitter(d time.Duration) time.Duration {
	return d - rand.N(d/2+1) //nolint:gosec // jitter, not a secret
}

// Permanent marks a handler's error as one that every delivery would return, such as the violation of a business rule. It is
// not [Retryable], and [Settle] returns [Park]. A batch is still split to isolate the message.
//
// It returns nil for nil. The error's text and chain are unchanged.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return fault.AsPermanent(err)
}

// Unavailable marks a handler's error as an outage of something that every message needs, such as a payment provider.
// [Settle] sets [Settlement.System] for it, and the broker adapters pause until a retry returns a different result. Do not
// use it for an error that one message can cause: that message would block the consumer.
// txidem already marks outages on its own connections.
//
// It returns nil for nil. The error's text and chain are unchanged.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return fault.AsOutage(err)
}

// Retryable reports whether a redelivery can succeed. It is false for nil and for permanent errors, such as [ErrInvalidID],
// [ErrTooOld], [ErrFingerprintMismatch], a handler's [ErrMisuse], and anything marked with [Permanent]. Such a message was not
// processed, so dead-letter it rather than just acking it.
//
// It is true for the handler's other errors, for outages, and for setup problems such as a missing table or privilege.
// docs/errors.md classifies every error.
func Retryable(err error) bool { return fault.Retryable(err) }

// The default delays. The minimum lets a failover make progress, and keeps a failing message from causing a busy loop.
const (
	minRetryAfter = time.Second
	maxRetryAfter = time.Minute
)

// RetryAfter suggests a fixed delay before a redelivery: one second, or [InFlightError.Wait] if that is longer. It returns 0
// for nil and for errors that are not [Retryable]. [Settle] returns a delay that grows.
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

package fault

import (
	"context"
	"errors"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
)

var (
	errPermanent = errors.New("permanent")
	errStandby   = errors.New("standby")
)

// AsPermanent marks an error that every delivery of the message would return. Its text and chain are unchanged.
func AsPermanent(err error) error { return &markedError{err, errPermanent} }

// IsPermanent reports whether err was marked by [AsPermanent].
func IsPermanent(err error) bool { return errors.Is(err, errPermanent) }

// Retryable implements txidem.Retryable.
func Retryable(err error) bool {
	return err != nil && !errors.Is(err, ErrInvalidID) && !handlertx.PermanentMisuse(err) && !IsPermanent(err)
}

// AsStandby marks the error of a write that reached a standby. A new connection may reach the primary.
func AsStandby(err error) error { return &markedError{err, errStandby} }

// IsStandby reports whether err was marked by [AsStandby].
func IsStandby(err error) bool { return errors.Is(err, errStandby) }

// NoConnection explains and marks a failure to acquire a connection.
func NoConnection(ctx context.Context, err error) error {
	err = Wrap(ctx, "acquire a connection from the pool", err)
	if ctx.Err() != nil { // the pool may only be busy
		return AsSystem(err)
	}
	return AsOutage(err)
}

// BeforeHandler marks an error of txidem's own statements. They are the same for every message, so a missing column or
// privilege is an outage. A broken connection need not be: a pipeline sends the handler's statements with the claim.
func BeforeHandler(err error, connClosed bool) error {
	switch {
	case errors.Is(err, ErrInFlight):
		return err
	case pgerr.OfSchema(err), pgerr.CannotWrite(err), IsStandby(err):
		return AsOutage(err)
	case connClosed, pgerr.BrokenConn(err), pgerr.OfContext(err), pgerr.Stale(err):
		return AsSystem(err)
	default:
		return err
	}
}

// ServerUnavailable reports whether the server could not be reached, rejected the session for now, or disconnected.
func ServerUnavailable(err error) bool { return pgerr.Away(err) || errors.Is(err, ErrConnLost) }

package txidem

import (
	"context"
	"errors"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
)

// Unavailable marks a handler's error as an outage of something that every message needs, such as a payment provider.
// [Settle] sets [Settlement.System] for it, and the broker adapters pause until a retry of the message ends otherwise. Do not
// use it for an error that one message can cause: that message would block the consumer.
// txidem marks the outages of the connections that it takes itself.
//
// It returns nil for nil. The error's text and chain are unchanged.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return fault.AsOutage(err)
}

// noConnection explains and marks a failure to take a connection from the pool.
func noConnection(ctx context.Context, err error) error {
	err = withContext(ctx, "take a connection from the pool", err)
	if ctx.Err() != nil { // the pool may only be busy
		return fault.AsSystem(err)
	}
	return fault.AsOutage(err)
}

// beforeHandler marks an error of txidem's own statements. They are the same for every message, so a missing column or
// privilege is an outage. A broken connection need not be: a pipeline sends the handler's statements with the claim.
func beforeHandler(err error, closed bool) error {
	switch {
	case errors.Is(err, ErrInFlight):
		return err
	case pgerr.OfSchema(err), pgerr.CannotWrite(err), errors.As(err, new(standbyError)):
		return fault.AsOutage(err)
	case closed, brokenSQL(err), pgerr.OfContext(err), pgerr.Stale(err):
		return fault.AsSystem(err)
	default:
		return err
	}
}

// stalled is the error for a claim that waited for the table or the server, not for another delivery of the message.
func (g *Guard) stalled(id, cause string) *InFlightError {
	e := g.inFlight(id, cause)
	e.stalled = true
	return e
}

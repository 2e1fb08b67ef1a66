// Package fault says whether a failed delivery is the fault of the message or of the system around it. The library marks
// errors where it knows more than the error shows, such as that the statement was the claim. The package also declares the
// errors that several layers share.
package fault

import (
	"errors"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
)

// Class is the likely origin of an error.
type Class int

const (
	// Message is any error that is not known to affect other messages.
	Message Class = iota

	// Program is a handler that misuses its transaction, or whose SQL does not fit the schema. It may affect every message,
	// or only one code path.
	Program

	// System is a failure of the infrastructure that a message could have caused, such as a lost connection.
	System

	// Outage is a failure that affects every message.
	Outage
)

// The targets of errors.Is for marked errors.
var (
	errSystem = errors.New("system failure")
	ErrOutage = errors.New("outage")
)

type markedError struct {
	error
	mark error
}

func (e *markedError) Unwrap() error { return e.error }

func (e *markedError) Is(target error) bool { return target == e.mark }

// AsSystem marks err as [System]. Its text and chain are unchanged.
func AsSystem(err error) error { return &markedError{err, errSystem} }

// AsOutage marks err as [Outage]. Its text and chain are unchanged.
func AsOutage(err error) error { return &markedError{err, ErrOutage} }

// Of returns the class of err.
func Of(err error) Class {
	switch {
	case handlertx.PermanentMisuse(err):
		return Program
	case errors.Is(err, ErrOutage):
		return Outage
	case errors.Is(err, errSystem), handlertx.IsSetup(err), pgerr.Disconnected(err), pgerr.CannotWrite(err), pgerr.TableLocked(err):
		return System
	case pgerr.OfSchema(err), pgerr.NoPartition(err):
		return Program
	default:
		return Message
	}
}

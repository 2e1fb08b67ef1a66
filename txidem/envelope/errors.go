package envelope

import (
	"errors"
	"strconv"
)

// Every error from this package is an [*Error] that matches exactly one of these with errors.Is. Redelivering the same body
// cannot succeed, so a handler that calls Decode should wrap the error with txidem.Permanent.
var (
	// ErrMalformed reports invalid JSON, trailing data, a body that is too large or too deeply nested, or a member that has
	// the wrong type or is out of range.
	ErrMalformed = errors.New("envelope: malformed")

	// ErrAmbiguous reports a body that JSON parsers interpret differently, which could give two messages the same id. The
	// causes are invalid UTF-8, a lone surrogate, an envelope key that is duplicated or in the wrong case, and a job that
	// differs from urn.
	ErrAmbiguous = errors.New("envelope: ambiguous")

	// ErrNoJob reports that job and its alias urn are missing or empty.
	ErrNoJob = errors.New("envelope: no job")

	// ErrUnsupportedVersion reports a meta.schema_version that is missing or is an integer other than [SchemaVersion].
	ErrUnsupportedVersion = errors.New("envelope: unsupported version")
)

// Error describes why an envelope was rejected. Because the body may be confidential, it quotes only a rejected key or
// schema_version, truncated if long, or the character at which parsing failed.
type Error struct {
	// Kind is one of the package's Err variables.
	Kind error

	// Field is the path of the invalid member, such as "meta.id". It is empty if the error is not specific to one member.
	Field string

	// Detail describes the problem, its likely cause and the remedy.
	Detail string

	// Cause is the underlying error from encoding/json, or nil.
	Cause error
}

// Error formats the error on a single line, even if a rejected key contains line breaks.
func (e *Error) Error() string {
	text := e.Kind.Error()
	if e.Field != "" {
		text += ": " + printable(e.Field)
	}
	text += ": " + e.Detail
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns Kind and, if it is not nil, Cause.
func (e *Error) Unwrap() []error {
	if e.Cause == nil {
		return []error{e.Kind}
	}
	return []error{e.Kind, e.Cause}
}

// printable quotes a path that a terminal or a log would not show as it is.
func printable(path string) string {
	if quoted := strconv.Quote(path); quoted[1:len(quoted)-1] != path {
		return quoted
	}
	return path
}

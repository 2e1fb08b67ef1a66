package pgerr

import (
	"database/sql/driver"
	"errors"
	"io"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
)

// Errors that can affect every message.

// Disconnected reports whether a connection could not be opened, or was ended by the server or a pooler for another reason
// than [TooSlow]. PgBouncer sends only the localized severity.
func Disconnected(err error) bool {
	var pgErr *pgconn.PgError
	ended := Fatal(err) || errors.As(err, &pgErr) && pgErr.Severity == "FATAL"
	return ended && !TooSlow(err) || Away(err) || errors.As(err, new(*pgconn.ConnectError)) || errors.Is(err, driver.ErrBadConn)
}

// ServerText returns the text of the server's error without what wraps it, or "".
func ServerText(err error) string {
	var e interface {
		error
		SQLState() string
	}
	if errors.As(err, &e) {
		return e.Error()
	}
	return ""
}

// NoPartition reports whether a row fits no partition of its table.
func NoPartition(err error) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && pgErr.Code == CheckViolation && pgErr.Routine == "ExecFindPartition"
}

// CannotWrite reports whether the server is read-only, has run out of disk or memory, or has an I/O error.
func CannotWrite(err error) bool {
	state := State(err)
	return state == ReadOnly || class(state) == classResources && state != LimitExceeded || class(state) == classSystem
}

// OfSchema reports whether a statement is malformed, or needs an object or a privilege that is missing. A row that violates
// a row security policy, and a malformed search query, have SQLSTATEs of the same class but depend on the data.
func OfSchema(err error) bool {
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) && (pgErr.Routine == "ExecWithCheckOptions" || pgErr.File == "tsquery.c") {
		return false
	}
	of := class(State(err))
	return of == classSyntax || of == classSchema
}

// TableLocked reports whether lock_timeout ended a wait for a table, as during a migration. NOWAIT has the same SQLSTATE.
func TableLocked(err error) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && pgErr.Code == LockNotAvailable && pgErr.Routine == "ProcessInterrupts" && OnTable(err)
}

// BrokenConn reports whether an established connection of any driver broke, so that another one may work.
func BrokenConn(err error) bool {
	return !errors.As(err, new(*pgconn.ConnectError)) && (errors.Is(err, driver.ErrBadConn) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(net.Error)) || Fatal(err))
}

// WaitEnded reports whether lock_timeout, statement_timeout or a cancel request ended a statement's wait for a lock.
func WaitEnded(err error) bool {
	state := State(err)
	return state == LockNotAvailable || state == QueryCanceled
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Code is what the process ends with. The root command's help has them too.
type Code int

// The codes.
const (
	Done        Code = 0   // done, or the answer is yes
	No          Code = 1   // the answer is no: nothing failed
	Usage       Code = 2   // the call is wrong, and no record was changed
	Failed      Code = 3   // a statement failed, or something else
	Unreachable Code = 4   // no connection to the database, or it broke
	Unknown     Code = 5   // the table or the consumer is not there, or the table or the message is another one than was said
	Busy        Code = 6   // somebody is at work on the same: try again
	Interrupted Code = 130 // by a signal; what was done by then is done
)

// exitError is an error with its code.
type exitError struct {
	code Code
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

func fail(code Code, format string, args ...any) error {
	return &exitError{code: code, err: fmt.Errorf(format, args...)}
}

func usage(format string, args ...any) error { return fail(Usage, format, args...) }

// errNo ends a command whose answer is no and was printed.
var errNo = &exitError{code: No, err: errors.New("no")}

// codeOf returns what the process ends with after err.
func codeOf(err error) Code {
	var coded *exitError
	var guardConfig *txidem.ConfigError
	var tableConfig *migrations.ConfigError
	var layout *migrations.LayoutError
	var connect *pgconn.ConnectError
	switch {
	case err == nil:
		return Done
	case errors.Is(err, context.Canceled):
		return Interrupted
	case errors.As(err, &coded):
		return coded.code
	case errors.As(err, &guardConfig), errors.As(err, &tableConfig), errors.Is(err, txidem.ErrInvalidID):
		return Usage
	case errors.Is(err, txidem.ErrNoTable), errors.Is(err, deadletter.ErrNoTable), errors.As(err, &layout):
		return Unknown
	case errors.Is(err, txidem.ErrInFlight):
		return Busy
	case errors.As(err, &connect), lost(err):
		return Unreachable
	default:
		return Failed
	}
}

// lost reports whether the connection broke under a statement, or the server ended it.
func lost(err error) bool {
	var network *net.OpError
	var ended *pgconn.PgError
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &network) ||
		errors.As(err, &ended) && strings.HasPrefix(ended.Code, "57P")
}

var lineBreak = regexp.MustCompile(`\s*\n\s*`)

// inOneLine returns the text of err, in the words of the command line.
func inOneLine(err error) string {
	var layout *migrations.LayoutError
	if errors.As(err, &layout) {
		return fmt.Sprintf("table %q in schema %q has %s: check --partition-by and --table",
			layout.Table, layout.Schema, layout.Found)
	}
	text := lineBreak.ReplaceAllString(err.Error(), " ")
	const next = "connect to the primary"
	if onStandby(err) && !strings.Contains(text, next) {
		text += ": the server is a standby: " + next
	}
	for _, prefix := range []string{"txidem: ", "migrations: ", "deadletter: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return text
}

// onStandby reports whether a standby has refused to begin a transaction that can write.
func onStandby(err error) bool {
	var refusal *pgconn.PgError
	return errors.As(err, &refusal) && refusal.Code == "0A000" && refusal.Routine == "call_bool_check_hook"
}

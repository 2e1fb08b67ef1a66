package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

var errHandler = errors.New("handler failed")

var sentinels = map[string]error{
	"errHandler":             errHandler,
	"Canceled":               context.Canceled,
	"ErrAlreadyClaimed":      txidem.ErrAlreadyClaimed,
	"ErrCommitUnknown":       txidem.ErrCommitUnknown,
	"ErrFingerprintMismatch": txidem.ErrFingerprintMismatch,
	"ErrFromFuture":          txidem.ErrFromFuture,
	"ErrInFlight":            txidem.ErrInFlight,
	"ErrInvalidID":           txidem.ErrInvalidID,
	"ErrLeaseLost":           txidem.ErrLeaseLost,
	"ErrMisuse":              txidem.ErrMisuse,
	"ErrNoMessageTime":       txidem.ErrNoMessageTime,
	"ErrNoPartition":         txidem.ErrNoPartition,
	"ErrNoRecord":            txidem.ErrNoRecord,
	"ErrNoTable":             txidem.ErrNoTable,
	"ErrTooOld":              txidem.ErrTooOld,
	"ErrTxAborted":           txidem.ErrTxAborted,
	"ErrTxBusy":              txidem.ErrTxBusy,
	"ErrTxControl":           txidem.ErrTxControl,
	"ErrAmbiguous":           envelope.ErrAmbiguous,
	"ErrMalformed":           envelope.ErrMalformed,
	"ErrNoJob":               envelope.ErrNoJob,
	"ErrUnsupportedVersion":  envelope.ErrUnsupportedVersion,
}

// fact is the name of an observation.
type fact string

// is prints the fact with its values. Errors are printed by class.
func (f fact) is(values ...any) {
	for i, value := range values {
		if err, ok := value.(error); ok {
			values[i] = classify(err)
		}
	}
	fmt.Print(f, "\t", fmt.Sprintln(values...))
}

// classify returns what a caller can learn about an error without reading its text.
func classify(err error) string {
	classes := slices.Concat(
		as(err, func(e *txidem.CheckError) string { return e.Name }),
		as(err, func(e *txidem.ConfigError) string { return e.Field }),
		as(err, func(e *txidem.IDError) string { return e.ID }),
		as(err, func(e *txidem.InFlightError) string { return e.Consumer }),
		as(err, func(e *txidem.ResultError) string { return e.ID }),
		as(err, func(e *migrations.ConfigError) string { return e.Field }),
		as(err, func(e *migrations.LayoutError) string { return e.Table }),
		as(err, func(e *envelope.Error) string { return e.Field }),
	)
	for name, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			classes = append(classes, name)
		}
	}
	if !errors.Is(err, txidem.ErrInFlight) { // which timeout ends that wait depends on the load
		classes = append(classes, as(err, func(e *pgconn.PgError) string { return e.Code })...)
	}
	slices.Sort(classes)
	settled := txidem.Settle(err, 1)
	return fmt.Sprintf("error%v retryable=%t after=%s settle=%s inFlight=%t",
		classes, txidem.Retryable(err), txidem.RetryAfter(err), settled.Action, settled.InFlight)
}

func as[E error](err error, detail func(E) string) []string {
	var target E
	if !errors.As(err, &target) {
		return nil
	}
	return []string{fmt.Sprintf("%T(%.40q)", target, detail(target))}
}

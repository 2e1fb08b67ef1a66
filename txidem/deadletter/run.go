package deadletter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/progress"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/txidem"
)

// maxStarts ends the retries of a letter that crashes the process or breaks the connection every time.
const maxStarts = 10

var (
	errUnfinished = txidem.Permanent(fmt.Errorf(
		"deadletter: %d retries started and none finished: the message may be crashing workers", maxStarts))
	errIncomplete = txidem.Permanent(errors.New("deadletter: the handler committed this message by itself, possibly with only part " +
		"of its work: repair the effects, and then discard the letter, or forget the message and retry"))
)

// Run passes the marked letters of a source to handle, one at a time, until ctx ends. It then waits for handle and returns nil.
// Any number of calls and processes can share a source.
//
// If handle returns nil, the letter is deleted. After an error or a panic it stays, unmarked and with the new error. A retryable
// error leaves it marked and unchanged if ctx has ended, or if it is txidem.ErrInFlight or a failure of the infrastructure, such as
// txidem.Unavailable. A crash or a lost lease can repeat the call, so handle must be wrapped by txidem.
//
// Run returns an error if the source is invalid, or if the table or a privilege is missing. It logs and retries other database
// errors. It panics if handle is nil.
func (s *Store) Run(ctx context.Context, source string, handle func(context.Context, Letter) error) error {
	return s.RunSources(ctx, func() []string { return []string{source} }, handle)
}

// RunSources is [Store.Run] for a set of sources that can change. It calls sources before each poll.
func (s *Store) RunSources(ctx context.Context, sources func() []string, handle func(context.Context, Letter) error) error {
	if sources == nil || handle == nil {
		panic("deadletter: Run needs a source and a handler")
	}
	if err := s.needConsumer(); err != nil {
		return err
	}
	for failing := false; ctx.Err() == nil; {
		current := sources()
		if err := validateSources(current); err != nil {
			return s.explain("retry letters", err)
		}
		more, err := s.retryNext(ctx, current, handle)
		if pgerr.OfSchema(err) {
			return err
		}
		if err != nil && !failing && ctx.Err() == nil {
			s.cfg.Logger.LogAttrs(ctx, slog.LevelWarn, "deadletter: retries are interrupted; polling continues", slog.Any("error", err))
		}
		if failing = err != nil; failing || !more {
			retry.Sleep(ctx, s.cfg.PollInterval)
		}
	}
	return nil
}

func validateSources(sources []string) error {
	for _, source := range sources {
		if err := validateSource(source); err != nil {
			return err
		}
	}
	return nil
}

// retryNext retries one letter, and reports whether the next should follow at once. The error is the database's.
func (s *Store) retryNext(ctx context.Context, sources []string, handle func(context.Context, Letter) error) (more bool, err error) {
	held, err := s.take(ctx, sources)
	if held == nil {
		return false, err
	}
	failure := errUnfinished
	if held.starts <= maxStarts {
		failure = held.during(ctx, func() error { return call(ctx, handle, held.letter) })
	}
	switch class := fault.Of(failure); {
	case failure == nil:
		return true, held.remove(ctx)
	case !txidem.Retryable(failure):
		return true, held.fail(ctx, failure)
	case ctx.Err() != nil:
		return false, held.postpone(ctx, 0)
	case class == fault.Outage, errors.Is(failure, txidem.ErrInFlight):
		held.log(ctx, slog.LevelWarn, "retry postponed", slog.Any("error", failure))
		return class != fault.Outage, held.postpone(ctx, s.cfg.Lease)
	case class == fault.System && held.starts < maxStarts: // the message may be the cause, so the attempt counts
		held.log(ctx, slog.LevelWarn, "retry postponed", slog.Any("error", failure))
		return false, nil // the lease expires
	default:
		return true, held.fail(ctx, failure)
	}
}

// call turns a panic into an error, and also the duplicate of a message whose effect may be incomplete.
func call(ctx context.Context, handle func(context.Context, Letter) error, l Letter) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("deadletter: the handler panicked: %v\n%s", value, debug.Stack())
		}
	}()
	var report progress.Report
	err = handle(progress.Watch(ctx, &report), l)
	if err == nil && l.Cause == CauseCommitted && report.Delivered.Load() && !report.Handled.Load() {
		return errIncomplete
	}
	return err
}

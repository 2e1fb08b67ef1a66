package deadletter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/txidem"
)

// maxStarts ends the retries of a letter that crashes every process that takes it.
const maxStarts = 10

var errUnfinished = fmt.Errorf("deadletter: %d retries started and none finished: the message may be crashing workers", maxStarts)

// Run passes the marked letters of a source to handle, one at a time, until ctx ends. It then waits for handle and returns nil.
// Any number of calls and processes can share a source.
//
// If handle returns nil, the letter is deleted. After an error or a panic it stays, unmarked and with the new error. It remains
// marked if ctx has ended, or if the error is an outage (txidem.Unavailable) or txidem.ErrInFlight. A crash or a lost lease can
// repeat the call, so handle must be wrapped by txidem.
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
	switch {
	case failure == nil:
		return true, held.remove(ctx)
	case ctx.Err() != nil:
		return false, held.postpone(ctx, held.letter.Error, 0)
	case errors.Is(failure, txidem.ErrInFlight):
		return true, held.postpone(ctx, held.letter.Error, s.cfg.Lease)
	case txidem.Retryable(failure) && fault.Of(failure) == fault.Outage:
		return false, held.postpone(ctx, failure.Error(), s.cfg.Lease)
	default:
		return true, held.fail(ctx, failure.Error())
	}
}

func call(ctx context.Context, handle func(context.Context, Letter) error, l Letter) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("deadletter: the handler panicked: %v\n%s", value, debug.Stack())
		}
	}()
	return handle(ctx, l)
}

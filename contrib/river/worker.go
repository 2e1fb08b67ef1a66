package rivertx

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivertype"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/txidem"
)

// Worker is a [river.Worker] whose Work method receives a transaction. The other methods behave as in River; embed
// [river.WorkerDefaults] for their defaults.
type Worker[T river.JobArgs] interface {
	Middleware(job *rivertype.JobRow) []rivertype.WorkerMiddleware
	NextRetry(job *river.Job[T]) time.Time
	Timeout(job *river.Job[T]) time.Duration

	// Work processes the job in tx. It may be called several times within one attempt, each time with a new transaction, and
	// must not complete the job itself.
	Work(ctx context.Context, tx pgx.Tx, job *river.Job[T]) error
}

// Wrap adapts w to a River worker that claims the message id, calls w and completes the job in one transaction. A
// duplicate's job is completed without calling w. [WithPolicy] describes and configures the handling of errors.
//
// id must return the same id for every job that carries the message. River's tables must be in the guard's database. The
// options are those of [txidem.Wrap], with *river.Job[T] as the message type. Wrap panics if w is nil, and in the same cases
// as txidem.Wrap. The result is safe for concurrent use if w is.
func Wrap[T river.JobArgs](guard *txidem.Guard, id func(T) string, w Worker[T], opts ...txidem.Option) river.Worker[T] {
	if id == nil || w == nil {
		panic("rivertx: Wrap needs an id function and a worker")
	}
	idOf := func(job *river.Job[T]) string { return id(job.Args) }
	var roles handlertx.RoleSwitch
	work := func(ctx context.Context, tx pgx.Tx, job *river.Job[T]) error {
		if err := w.Work(ctx, tx, job); err != nil {
			return err
		}
		return roles.Run(ctx, tx, func() error {
			_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, job)
			if errors.Is(err, rivertype.ErrNotFound) {
				return handlertx.RowMissing(err)
			}
			return err
		})
	}
	guarded := &worker[T]{Worker: w, process: txidem.Wrap(guard, idOf, work, opts...)}
	wrapped, _ := WithPolicy(guarded, nil) // the defaults are valid
	return wrapped
}

// worker is a Worker whose Work runs in the guard's transaction.
type worker[T river.JobArgs] struct {
	Worker[T]
	process func(context.Context, *river.Job[T]) error
}

func (w *worker[T]) Work(ctx context.Context, job *river.Job[T]) error {
	return w.process(ctx, job)
}

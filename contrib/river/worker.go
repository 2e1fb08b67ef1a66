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

// Worker is a [river.Worker] whose Work gets a transaction. Embed [river.WorkerDefaults] for the other methods, which mean
// what they mean to River.
type Worker[T river.JobArgs] interface {
	Middleware(job *rivertype.JobRow) []rivertype.WorkerMiddleware
	NextRetry(job *river.Job[T]) time.Time
	Timeout(job *river.Job[T]) time.Duration

	// Work does what the job asks for, through tx. It may be called several times for one attempt of the job, each time
	// with a new transaction, and must not complete the job itself.
	Work(ctx context.Context, tx pgx.Tx, job *river.Job[T]) error
}

// Wrap makes a River worker from w. It claims the message's id, calls w and completes the job in one transaction of the
// guard's. For a job whose message was processed before, w is not called, and the job is completed. Errors are handled as
// by [WithPolicy], which also changes the settings.
//
// id returns the id of the message in the job: the same for each job that is inserted for it. River's tables have to be in
// the guard's database. Options are those of [txidem.Wrap], and a message is a *river.Job[T] to them. Wrap panics when
// w is nil, and in the same cases as txidem.Wrap. The result is safe for concurrent use if w is.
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

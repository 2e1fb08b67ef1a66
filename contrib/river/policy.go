package rivertx

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/internal/consume/hosted"
	"github.com/txidem/txidem-go/txidem"
)

// WithPolicy applies the consumer policy to the errors of w. A system failure, a bad release or a duplicate in progress
// snoozes the job, which spends no attempt. A permanent error cancels it. Other errors, panics, and w's own snoozes and
// cancellations reach River unchanged.
//
// w is a result of [Wrap], whose default settings cfg replaces, or any worker that returns txidem's errors without calling
// [Settle]. cfg may be nil. The result is safe for concurrent use if w is.
func WithPolicy[T river.JobArgs](w river.Worker[T], cfg *Config) (river.Worker[T], error) {
	if w == nil {
		return nil, errors.New("rivertx: WithPolicy needs a worker, got nil")
	}
	if wrapped, ok := w.(*policyWorker[T]); ok {
		w = wrapped.Worker
	}
	policy, err := hosted.New[int64](cmp.Or(cfg, &Config{}).policy())
	if err != nil {
		return nil, err
	}
	return &policyWorker[T]{Worker: w, policy: policy}, nil
}

type policyWorker[T river.JobArgs] struct {
	river.Worker[T]
	policy *hosted.Policy[int64]
}

var errPanicked = errors.New("rivertx: the worker panicked")

func (w *policyWorker[T]) Work(ctx context.Context, job *river.Job[T]) (err error) {
	row := cmp.Or(job.JobRow, &rivertype.JobRow{}) // unit tests often set only Args
	a := attempt{job: row, source: w.policy.Source(row.Kind)}
	a.Delivery = a.source.Resume(row.ID, consume.Receipt{Attempt: row.Attempt, Attrs: []slog.Attr{slog.Int64("job_id", row.ID)}})
	err = errPanicked // unless Call returns; River recovers the panic
	defer func() { err = a.settle(ctx, err) }()
	return a.Call(ctx, func(ctx context.Context) error { return w.Worker.Work(ctx, job) })
}

// attempt is one execution of a job.
type attempt struct {
	*consume.Delivery
	job    *rivertype.JobRow
	source *hosted.Source[int64]
}

// settle returns the result for River, and closes or suspends the delivery.
func (a attempt) settle(ctx context.Context, err error) error {
	v := a.judge(ctx, err)
	if v.Action == consume.Hold {
		// Waiting here would take a slot from the queue's other job kinds, and block a graceful stop.
		delay := a.source.Backoff.Delay(a.snoozes() + 1)
		a.source.Suspend(a.job.ID, a.Delivery, delay)
		return river.JobSnooze(delay)
	}
	defer a.Close()
	if v.Action == consume.DeadLetter || v.Action == consume.Retry && a.job.Attempt >= a.job.MaxAttempts {
		_, _ = a.DeadLetter(ctx, v, func(context.Context, string) error { return nil }) // only reports: River keeps the job
	}
	return Settle(err)
}

// judge returns a zero Verdict for an error that is not a failure.
func (a attempt) judge(ctx context.Context, err error) consume.Verdict {
	switch {
	case errors.As(err, new(*rivertype.JobSnoozeError)), errors.Is(err, context.Canceled) && ctx.Err() != nil:
		return consume.Verdict{}
	case errors.As(err, new(*rivertype.JobCancelError)):
		return consume.Verdict{Action: consume.DeadLetter, Err: txidem.Permanent(err)}
	}
	v := a.Judge(ctx, err)
	if v.Committed { // after a snooze, another process would complete the job as a duplicate
		v.Action = consume.DeadLetter
	}
	return v
}

// snoozes returns River's count of the job's snoozes, in all processes.
func (a attempt) snoozes() int {
	var metadata struct{ Snoozes int }
	_ = json.Unmarshal(a.job.Metadata, &metadata) // without a count, the delay does not grow
	return metadata.Snoozes
}

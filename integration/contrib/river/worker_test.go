package river

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// Effect, record and completion have the mark of one transaction.
func TestOneTransaction(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{})
	s.insert(Charge{ID: "a", Cents: 5})
	job := s.next(river.EventKindJobCompleted)
	require.Equal(t, 1, job.Attempt)
	var together bool
	require.NoError(t, s.pool.QueryRow(t.Context(), `
		SELECT charges.xmin = river_job.xmin AND charges.xmin = txidem_messages.xmin
		FROM charges, river_job, txidem_messages`).Scan(&together))
	require.True(t, together)
}

// Several jobs for one message charge once, and all are completed.
func TestCopies(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{})
	s.insert(Charge{ID: "a"}, Charge{ID: "a"}, Charge{ID: "a"}, Charge{ID: "b"})
	for range 4 {
		s.next(river.EventKindJobCompleted)
	}
	s.requireCharges(2)
}

// A job whose message is in flight comes back, with its attempts as they were.
func TestInFlight(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{})
	failed := errors.New("the first copy fails")
	_, err := s.guard.Process(t.Context(), "a", func(context.Context, pgx.Tx) error {
		s.insert(Charge{ID: "a"})
		job := s.next(river.EventKindJobSnoozed)
		require.Zero(t, job.Attempt)
		require.Empty(t, job.Errors)
		return failed
	})
	require.ErrorIs(t, err, failed)
	job := s.next(river.EventKindJobCompleted)
	require.Equal(t, 1, job.Attempt)
	s.requireCharges(1)
}

// What no redelivery helps is cancelled, at its first attempt.
func TestPark(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{then: func(context.Context, *river.Job[Charge]) error {
		return txidem.Permanent(errors.New("the account is closed"))
	}})
	for id, reason := range map[string]string{
		"a":                       "the account is closed",
		strings.Repeat("a", 1025): txidem.ErrInvalidID.Error(),
	} {
		s.insert(Charge{ID: id})
		job := s.next(river.EventKindJobCancelled)
		require.Len(t, job.Errors, 1)
		require.Contains(t, job.Errors[0].Error, reason)
	}
	s.requireCharges(0)
}

// Any other error is River's: the attempt counts, nothing is stored, and the job comes back by River's schedule.
func TestFailure(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{then: func(_ context.Context, job *river.Job[Charge]) error {
		if job.Attempt == 1 {
			return errors.New("not today")
		}
		return nil
	}})
	s.insert(Charge{ID: "a"})
	job := s.next(river.EventKindJobFailed)
	require.Len(t, job.Errors, 1)
	s.requireCharges(0)
	job = s.next(river.EventKindJobCompleted)
	require.Equal(t, 2, job.Attempt)
	s.requireCharges(1)
}

// What a worker tells River by itself reaches it.
func TestOwnSnooze(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	s := open(t, testdb.New(t), &ledger{then: func(context.Context, *river.Job[Charge]) error {
		if calls.Add(1) == 1 {
			return river.JobSnooze(time.Millisecond)
		}
		return nil
	}})
	s.insert(Charge{ID: "a"})
	s.next(river.EventKindJobSnoozed)
	s.next(river.EventKindJobCompleted)
	s.requireCharges(1)
}

// A job whose client is stopped stores nothing and uses up no attempt, whether or not its worker looks at the context.
func TestStop(t *testing.T) {
	t.Parallel()
	for name, looks := range map[string]bool{"looks": true, "looks away": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at := make(chan struct{})
			s := open(t, testdb.New(t), &ledger{then: func(ctx context.Context, _ *river.Job[Charge]) error {
				close(at)
				<-ctx.Done()
				if looks {
					return ctx.Err()
				}
				return nil
			}})
			s.insert(Charge{ID: "a"})
			<-at
			require.NoError(t, s.client.StopAndCancel(t.Context()))
			job := s.next(river.EventKindJobInterrupted)
			require.Zero(t, job.Attempt)
			require.Empty(t, job.Errors)
			s.requireCharges(0)
		})
	}
}

// A job that was rescued while it was at work is charged once, and completed by the attempt that follows.
func TestNotRunningAnyMore(t *testing.T) {
	t.Parallel()
	var s *shop
	s = open(t, testdb.New(t), &ledger{then: func(_ context.Context, job *river.Job[Charge]) error {
		if job.Attempt > 1 {
			return nil
		}
		_, err := s.pool.Exec(t.Context(), `UPDATE river_job SET state = 'available' WHERE id = $1`, job.ID)
		return err
	}})
	s.insert(Charge{ID: "a"})
	await.Until(t, "a completed job", func() bool {
		job, err := s.client.JobGet(t.Context(), 1)
		return err == nil && job.State == rivertype.JobStateCompleted
	})
	s.requireCharges(1)
}

package core

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// copies delivers n copies of one message at once, spread over the guards, and counts the outcomes. The first handler to
// run stays inside until the others have had the chance to pile up behind its claim.
func copies(w *fixture.World, n int, id string, fn txidem.Handler, guards ...*txidem.Guard) map[txidem.Outcome]int {
	w.T.Helper()
	outcomes := make([]txidem.Outcome, n)
	errs := make([]error, n)
	var start, done sync.WaitGroup
	start.Add(1)
	for i := range n {
		done.Go(func() {
			start.Wait()
			outcomes[i], errs[i] = guards[i%len(guards)].Process(w.T.Context(), id, fn)
		})
	}
	start.Done()
	done.Wait()
	count := map[txidem.Outcome]int{}
	for i := range n {
		require.NoError(w.T, errs[i])
		count[outcomes[i]]++
	}
	return count
}

// slow is a handler that holds its claim until others wait for it.
func slow(w *fixture.World, waiters int) txidem.Handler {
	return func(ctx context.Context, tx pgx.Tx) error {
		w.WaitForLockWaiters(waiters)
		return w.OK(ctx, tx)
	}
}

// Of twenty copies at once, over one pool and over two, one runs and the others are duplicates.
func TestTwentyCopiesAtOnce(t *testing.T) {
	t.Parallel()
	for name, pools := range map[string]int{"one pool": 1, "two pools": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Conns(20), fixture.InFlightWait(time.Minute))
			guards := []*txidem.Guard{w.Guard}
			if pools == 2 {
				cfg := &txidem.Config{Consumer: fixture.Consumer, InFlightWait: time.Minute}
				guards = append(guards, fixture.NewGuard(t, w.DB.Pool(t, fixture.Conns(20)), cfg))
			}
			count := copies(w, 20, "m", slow(w, 5), guards...)
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 19}, count)
			w.RequireCalls(1)
			w.RequireEffects(1)
		})
	}
}

// Two hundred copies over two pools: one handler call.
func TestTwoHundredCopiesOverTwoPools(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(25), fixture.InFlightWait(time.Minute))
	other := fixture.NewGuard(t, w.DB.Pool(t, fixture.Conns(25)), &txidem.Config{Consumer: fixture.Consumer, InFlightWait: time.Minute})
	count := copies(w, 200, "m", slow(w, 40), w.Guard, other)
	require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 199}, count)
	w.RequireCalls(1)
	w.RequireEffects(1)
}

// When the first copy's handler fails, a copy that waited for it takes over.
func TestWaiterTakesOverWhenTheFirstFails(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(time.Minute))
	first := w.Hold(w.Guard, "m")
	waiter := make(chan error, 1)
	var outcome txidem.Outcome
	go func() {
		var err error
		outcome, err = w.Guard.Process(t.Context(), "m", w.OK)
		waiter <- err
	}()
	w.WaitForLockWaiters(1)
	first.End(io.EOF)
	require.Equal(t, io.EOF, first.Err)
	require.NoError(t, <-waiter)
	require.Equal(t, txidem.Processed, outcome)
	w.RequireCalls(2)
	w.RequireEffects(1)
}

// Copies of a slow message give up after InFlightWait and leave their connections to other messages.
func TestWaitersDoNotStarveOthers(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(4), fixture.InFlightWait(50*time.Millisecond))
	hot := w.Hold(w.Guard, "hot")
	errs := make(chan error, 3)
	for range 3 {
		go func() {
			_, err := w.Guard.Process(t.Context(), "hot", w.OK)
			errs <- err
		}()
	}
	w.RequireOutcome(txidem.Processed, "other", w.OK)
	for range 3 {
		err := <-errs
		require.ErrorIs(t, err, txidem.ErrInFlight)
		var inFlight *txidem.InFlightError
		require.ErrorAs(t, err, &inFlight)
		require.Equal(t, "hot", inFlight.ID)
		require.Equal(t, 50*time.Millisecond, inFlight.Wait)
		require.Contains(t, inFlight.Cause, "another delivery")
		require.True(t, txidem.Retryable(err))
		require.Positive(t, txidem.RetryAfter(err))
	}
	hot.End(nil)
	require.Equal(t, txidem.Processed, hot.Outcome)
	w.RequireOutcome(txidem.Duplicate, "hot", w.OK)
	w.RequireEffects(2)
}

// The bound is the claim's alone: the handler sees the session's own lock_timeout, whatever that is, and so does whoever
// has the connection next.
func TestHandlerSeesTheSessionsLockTimeout(t *testing.T) {
	t.Parallel()
	for _, own := range []string{"0", "1234ms", "7s"} {
		t.Run(own, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Conns(1), fixture.InFlightWait(50*time.Millisecond))
			w.Exec(`SET lock_timeout = '` + own + `'`)
			var inside string
			show := func(ctx context.Context, tx pgx.Tx) error {
				return errors.Join(w.OK(ctx, tx), tx.QueryRow(ctx, `SHOW lock_timeout`).Scan(&inside))
			}
			w.RequireOutcome(txidem.Processed, "m", show)
			require.Equal(t, own, inside)
			w.RequireOutcome(txidem.Duplicate, "m", show)
			require.Equal(t, own, w.Setting("lock_timeout"), "after a duplicate")

			other := fixture.NewGuard(t, w.DB.Pool(t), &txidem.Config{Consumer: fixture.Consumer})
			hot := w.Hold(other, "hot")
			_, err := w.Process("hot")
			require.ErrorIs(t, err, txidem.ErrInFlight)
			hot.End(nil)
			require.Equal(t, own, w.Setting("lock_timeout"), "after a copy in flight")
			w.RequireEffects(2)
		})
	}
}

// A lock on the table itself, as a migration takes it, is met before the statement can set a bound of its own: the
// client's deadline ends the wait.
func TestLockedTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(20*time.Millisecond))
	lock, err := w.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = lock.Exec(t.Context(), `LOCK TABLE txidem_messages IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	for name, err := range map[string]error{
		"Process":  fixture.ErrorOf(w.Process("m")),
		"Remember": w.Guard.Remember(t.Context(), "m"),
		"Forget":   w.Guard.Forget(t.Context(), "m"),
		"Seen":     fixture.ErrorOf(w.Guard.Seen(t.Context(), "m")),
	} {
		require.ErrorIs(t, err, txidem.ErrInFlight, name)
		require.ErrorContains(t, err, "locked", name)
		require.NotErrorIs(t, err, context.DeadlineExceeded, "%s: the caller's context has not ended", name)
	}
	require.NoError(t, lock.Rollback(t.Context()))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireEffects(1)
}

// Forget waits for a copy in flight: a replay after it would be a duplicate of that copy otherwise.
func TestForgetWaitsForACopyInFlight(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(time.Minute))
	first := w.Hold(w.Guard, "m")
	forgotten := make(chan error, 1)
	go func() { forgotten <- w.Guard.Forget(t.Context(), "m") }()
	w.WaitForLockWaiters(1)
	first.End(nil)
	require.Equal(t, txidem.Processed, first.Outcome)
	require.NoError(t, <-forgotten)
	require.Zero(t, w.Count(`SELECT count(*) FROM txidem_messages`))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireCalls(2)
	w.DB.Invariant(t)
}

// Forget past the bound removes nothing, and says so.
func TestForgetGivesUp(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(20*time.Millisecond))
	first := w.Hold(w.Guard, "m")
	require.ErrorIs(t, w.Guard.Forget(t.Context(), "m"), txidem.ErrInFlight)
	first.End(nil)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireEffects(1)
}

// Forget of a message in flight whose handler fails, and of one nobody knows: nothing is there afterwards.
func TestForgetOfNothing(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(time.Minute))
	require.NoError(t, w.Guard.Forget(t.Context(), "never"))
	first := w.Hold(w.Guard, "m")
	forgotten := make(chan error, 1)
	go func() { forgotten <- w.Guard.Forget(t.Context(), "m") }()
	w.WaitForLockWaiters(1)
	first.End(io.EOF)
	require.NoError(t, <-forgotten)
	w.RequireEffects(0)
}

// Remember meets a transaction that has claimed the message: it waits, and the message is remembered either way.
func TestRememberWaitsForACopyInFlight(t *testing.T) {
	t.Parallel()
	for name, result := range map[string]error{"copy commits": nil, "copy fails": io.EOF} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.InFlightWait(time.Minute))
			first := w.Hold(w.Guard, "m")
			remembered := make(chan error, 1)
			go func() { remembered <- w.Guard.Remember(t.Context(), "m") }()
			w.WaitForLockWaiters(1)
			first.End(result)
			require.NoError(t, <-remembered)
			w.RequireOutcome(txidem.Duplicate, "m", w.OK)
			w.RequireCalls(1)
			w.DB.Invariant(t)
		})
	}
}

package deadletters

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestRunTakesOnlyItsOwnMarkedLetters(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	elsewhere := letter(1)
	elsewhere.Source = "refunds"
	require.NoError(t, w.newStore(deadletter.Config{Consumer: "email"}).Put(t.Context(), letter(2)))
	w.put(elsewhere, letter(3), letter(4), letter(5), letter(6))
	everyone := w.newStore(deadletter.Config{AllConsumers: true})
	_, err := everyone.Retry(t.Context(), deadletter.Filter{MessageIDs: []string{"m1", "m2", "m4", "m5", "m6"}})
	require.NoError(t, err)

	var handled []string
	stop := run(t, w.store, func(_ context.Context, l deadletter.Letter) error {
		handled = append(handled, string(l.Body))
		return nil
	})
	w.until("three letters are left", `SELECT count(*) = 3 FROM txidem_dead_letters`)
	stop()
	assert.Equal(t, []string{"m4", "m5", "m6"}, handled)
}

func TestRunSourcesFollowsTheSet(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	refund := letter(2)
	refund.Source = "refunds"
	w.put(letter(1), refund)
	w.retry(all)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	sets, book := [][]string{nil, {"none", source}, {source, "refunds"}}, w.book()
	require.NoError(t, w.store.RunSources(ctx, func() (next []string) {
		if len(sets) == 0 {
			cancel()
			return nil
		}
		next, sets = sets[0], sets[1:]
		return next
	}, book))
	w.requireEffects(2)
}

func TestReplicasShareTheLetters(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const letters = 60
	for n := range letters {
		w.put(letter(n))
	}
	var calls atomic.Int64
	book := w.book()
	for range 3 {
		run(t, w.store, func(ctx context.Context, l deadletter.Letter) error {
			calls.Add(1)
			return book(ctx, l)
		})
	}
	w.retry(all)
	w.awaitNoneMarked()
	w.requireEffects(letters)
	assert.EqualValues(t, letters, calls.Load())
	assert.Empty(t, w.list(all))
}

func TestFailedRetryStaysWithTheNewError(t *testing.T) {
	t.Parallel()
	for want, handle := range map[string]handler{
		"limit 7 exceeded":         func(context.Context, deadletter.Letter) error { return errors.New("limit 7 exceeded") },
		"the handler panicked: no": func(context.Context, deadletter.Letter) error { panic("no") },
		"permanent": func(context.Context, deadletter.Letter) error {
			return txidem.Permanent(txidem.Unavailable(errors.New("permanent")))
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.put(letter(1))
			before := w.only()
			run(t, w.store, handle)
			w.retry(all)
			w.awaitNoneMarked()

			after := w.only()
			assert.Contains(t, after.Error, want)
			assert.True(t, after.LastFailedAt.After(before.LastFailedAt))
			before.Error, before.LastFailedAt, before.Attempts = after.Error, after.LastFailedAt, before.Attempts+1
			assert.Equal(t, before, after)
			assert.Empty(t, w.list(deadletter.Filter{Error: "is frozen"}), "the old error")
		})
	}
}

func TestOutageAndConcurrentDeliveryKeepTheMark(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{txidem.Unavailable(errors.New("provider is down")), fmt.Errorf("claim: %w", txidem.ErrInFlight)} {
		w := newWorld(t)
		w.put(letter(1))
		w.retry(all)
		calls, book := 0, w.book()
		store := w.newStore(deadletter.Config{Consumer: "ledger", Lease: time.Millisecond, PollInterval: time.Millisecond})
		run(t, store, func(ctx context.Context, l deadletter.Letter) error {
			if calls++; calls < 15 { // more than the limit of unfinished retries
				return failure
			}
			return book(ctx, l)
		})
		w.awaitNoneMarked()
		w.requireEffects(1)
	}
}

func TestSystemFailureIsRepeatedTenTimes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	w.retry(all)
	var calls atomic.Int64
	run(t, w.newStore(deadletter.Config{Consumer: "ledger", Lease: time.Millisecond}), func(context.Context, deadletter.Letter) error {
		calls.Add(1)
		return &pgconn.PgError{Severity: "ERROR", Code: "53100", Message: "disk full"}
	})
	w.awaitNoneMarked()
	assert.EqualValues(t, 10, calls.Load())
	assert.Contains(t, w.only().Error, "disk full")
}

func TestHalfCommittedMessageIsNotDeletedAsADuplicate(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	w.retry(all)
	stop := run(t, w.store, func(ctx context.Context, l deadletter.Letter) error {
		_, err := w.guard.Process(ctx, l.MessageID, func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Conn().Exec(ctx, `COMMIT`)
			return err
		})
		return err
	})
	w.awaitNoneMarked()
	stop()
	require.Equal(t, deadletter.CauseCommitted, w.only().Cause)

	var log strings.Builder
	stop = run(t, w.newStore(deadletter.Config{Consumer: "ledger", Logger: slog.New(slog.NewTextHandler(&log, nil))}), w.book())
	w.retry(all)
	w.awaitNoneMarked()
	stop()
	require.Contains(t, w.only().Error, "only part of its work")
	require.Contains(t, log.String(), "retry failed")
	require.NotContains(t, log.String(), "succeeded")

	run(t, w.store, w.book())
	require.NoError(t, w.guard.Forget(t.Context(), "m1"))
	w.retry(all)
	w.awaitNoneMarked()
	w.requireEffects(1)
	assert.Empty(t, w.list(all))
}

func TestMarkDuringAFailingRetryIsKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	w.retry(all)
	fixed, book := false, w.book()
	run(t, w.store, func(ctx context.Context, l deadletter.Letter) error {
		if fixed {
			return book(ctx, l)
		}
		fixed = true
		_, err := w.store.Retry(ctx, all)
		return errors.Join(err, errors.New("old release"))
	})
	w.awaitNoneMarked()
	w.requireEffects(1)
}

func TestShutdownReleasesTheLetter(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	w.retry(all)
	before, entered := w.only(), make(chan struct{})
	stop := run(t, w.newStore(deadletter.Config{Consumer: "ledger", Lease: time.Hour}), func(ctx context.Context, _ deadletter.Letter) error {
		close(entered)
		<-ctx.Done()
		return ctx.Err()
	})
	await.Receive(t, "the retry", entered)
	stop()
	assert.Equal(t, before, w.only())
	run(t, w.store, w.book())
	w.awaitNoneMarked()
	w.requireEffects(1)
}

func TestLeaseIsRenewed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	w.retry(all)
	run(t, w.newStore(deadletter.Config{Consumer: "ledger", Lease: 30 * time.Millisecond}), func(ctx context.Context, _ deadletter.Letter) error {
		_, err := w.pool.Exec(ctx, `CREATE TABLE first_lease AS SELECT retry_at AS until FROM txidem_dead_letters`)
		<-ctx.Done()
		return err
	})
	w.until("the retry has started", `SELECT to_regclass('first_lease') IS NOT NULL`)
	w.until("the lease is renewed", `SELECT retry_at > until + interval '100 ms' FROM txidem_dead_letters, first_lease`)
}

func TestLetterThatCrashesWorkersIsUnmarked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	w.retry(all)
	store := w.newStore(deadletter.Config{Consumer: "ledger", Lease: time.Millisecond})
	for range 10 {
		crash(t, store)
	}
	run(t, w.store, w.book())
	w.awaitNoneMarked()
	w.requireEffects(0)
	assert.Contains(t, w.only().Error, "10 retries started and none finished")

	w.retry(all)
	w.awaitNoneMarked()
	w.requireEffects(1)
}

// crash takes a letter and records no result.
func crash(t *testing.T, store *deadletter.Store) {
	t.Helper()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		assert.NoError(t, store.Run(t.Context(), source, func(context.Context, deadletter.Letter) error {
			runtime.Goexit()
			return nil
		}))
	}()
	await.Receive(t, "the crash", ended)
}

func TestRetryPastTheRetention(t *testing.T) {
	t.Parallel()
	for _, timeKnown := range []bool{true, false} {
		w := newWorld(t)
		require.NoError(t, w.book()(t.Context(), letter(1)))
		w.exec(`UPDATE txidem_messages SET processed_at = now() - interval '2 days'`)
		var err error
		w.guard, err = txidem.New(w.pool, &txidem.Config{
			Consumer: "ledger", Retention: 24 * time.Hour,
			MessageTime: func(string) (time.Time, bool) { return time.Now().Add(-48 * time.Hour), timeKnown },
		})
		require.NoError(t, err)
		w.put(letter(1))
		w.retry(all)
		run(t, w.store, w.book())
		w.awaitNoneMarked()
		if timeKnown {
			w.requireEffects(1)
			assert.Contains(t, w.only().Error, txidem.ErrTooOld.Error())
		} else {
			assert.True(t, w.Holds(t, `SELECT count(*) = 2 FROM effects`), "without a time, an expired record protects nothing")
		}
	}
}

package integration

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// lease takes a lease that must be had.
func (w *world) lease(id string) *txidem.Lease {
	w.t.Helper()
	l, outcome, err := w.guard.Lease(w.t.Context(), id, time.Minute)
	require.NoError(w.t, err)
	require.Equal(w.t, txidem.Claimed, outcome)
	require.Equal(w.t, id, l.ID())
	return l
}

// requireEndsWithin asserts that a time is to come by the server's clock, within that interval.
func (w *world) requireEndsWithin(at time.Time, within string) {
	w.t.Helper()
	require.Equal(w.t, 1, w.count(`SELECT ($1 BETWEEN now() AND now() + $2::text::interval)::int`, at, within))
}

// lapse ends every lease, as time does.
func (w *world) lapse() {
	w.t.Helper()
	w.exec(`UPDATE txidem_messages SET lease_until = lease_until - interval '1 day' WHERE processed_at IS NULL`)
}

// A leased message is in flight to everybody: through every door, and to the seen-set. When it is confirmed it is a duplicate.
func TestLease(t *testing.T) {
	t.Parallel()
	inEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := newWorld(t, mode)
		for name, deliver := range doors {
			l := w.lease(name)
			_, err := deliver(t.Context(), w.guard, w.pool, name)
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			_, _, err = w.guard.Lease(t.Context(), name, time.Minute)
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			_, err = w.guard.Seen(t.Context(), name)
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			require.ErrorIs(t, w.guard.Forget(t.Context(), name), txidem.ErrInFlight, name)
			w.requireEndsWithin(l.Until(), "1 minute")

			require.NoError(t, l.Confirm(t.Context()))
			require.NoError(t, l.Confirm(t.Context()), "twice")
			require.NoError(t, l.Release(t.Context()), "can be deferred")
			outcome, err := deliver(t.Context(), w.guard, w.pool, name)
			require.NoError(t, err)
			require.Equal(t, txidem.Duplicate, outcome, name)
			again, outcome, err := w.guard.Lease(t.Context(), name, time.Minute)
			require.NoError(t, err)
			require.Nil(t, again)
			require.Equal(t, txidem.Duplicate, outcome)
		}
		w.db.Invariant(t)
	})
}

// When a lease has ended, the message can be had through every door, and its owner has lost it.
func TestLeaseThatHasEnded(t *testing.T) {
	t.Parallel()
	inEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := newWorld(t, mode)
		for name, deliver := range doors {
			stale := w.lease(name)
			w.lapse()
			require.ErrorIs(t, stale.Confirm(t.Context()), txidem.ErrLeaseLost, "nobody has taken it over, and it has ended")
			require.ErrorIs(t, stale.Extend(t.Context(), time.Minute), txidem.ErrLeaseLost)
			counts := copiesAtOnce(t, 10, func(int) (txidem.Outcome, error) { return deliver(t.Context(), w.guard, w.pool, name) })
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 9}, counts, name)
			for doing, err := range map[string]error{
				"Confirm": stale.Confirm(t.Context()),
				"Extend":  stale.Extend(t.Context(), time.Minute),
				"Release": stale.Release(t.Context()),
			} {
				require.ErrorIs(t, err, txidem.ErrLeaseLost, "%s: %s", name, doing)
			}
			seen, err := w.guard.Seen(t.Context(), name)
			require.NoError(t, err)
			require.True(t, seen, "the record of the one who took over stays")
		}
		w.requireEffects(len(doors))
	})
}

// The token of a key grows whatever has become of its record since.
func TestFencingTokensGrow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, expiring)
	last := uint64(0)
	for round := range 3 {
		for name, end := range map[string]func(l *txidem.Lease) error{
			"released": func(l *txidem.Lease) error { return l.Release(t.Context()) },
			"ended":    func(*txidem.Lease) error { w.lapse(); return nil },
			"forgotten": func(l *txidem.Lease) error {
				return errors.Join(l.Confirm(t.Context()), w.guard.Forget(t.Context(), "m"))
			},
			"expired": func(l *txidem.Lease) error {
				err := l.Confirm(t.Context())
				w.age(2 * retention)
				return err
			},
			"processed by another, and forgotten": func(*txidem.Lease) error {
				w.lapse()
				w.requireOutcome(txidem.Processed, "m", w.ok)
				return w.guard.Forget(t.Context(), "m")
			},
			"swept": func(*txidem.Lease) error {
				w.lapse()
				_, err := w.guard.Sweep(t.Context(), quick)
				require.Zero(t, w.count(`SELECT count(*) FROM txidem_messages`))
				return err
			},
		} {
			l := w.lease("m")
			require.Greater(t, l.Token(), last, "round %d, before it is %s", round, name)
			last = l.Token()
			require.NoError(t, l.Extend(t.Context(), 2*time.Minute))
			require.Equal(t, last, l.Token(), "an extension is the same lease")
			require.NoError(t, end(l), name)
		}
	}
}

func TestLeaseIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	l := w.lease("m")
	for _, d := range []time.Duration{0, -time.Second, time.Millisecond, 365 * 24 * time.Hour} {
		_, _, err := w.guard.Lease(t.Context(), "n", d)
		require.ErrorIs(t, err, txidem.ErrMisuse, d)
		require.ErrorContains(t, err, "from 1s to 24h", d)
		require.ErrorIs(t, l.Extend(t.Context(), d), txidem.ErrMisuse, d)
		require.Panics(t, func() {
			txidem.WrapLease(w.guard, d, itself, func(context.Context, *txidem.Lease, string) error { return nil })
		})
	}
	require.NoError(t, l.Confirm(t.Context()), "nothing is lost")
	none, outcome, err := w.guard.Lease(t.Context(), "", time.Minute)
	require.NoError(t, err)
	require.Equal(t, txidem.Unguarded, outcome)
	require.NoError(t, errors.Join(none.Extend(t.Context(), time.Minute), none.Confirm(t.Context()), none.Release(t.Context())))
	w.exec(`ALTER TABLE txidem_messages DROP COLUMN lease_until`)
	_, _, err = w.guard.Lease(t.Context(), "n", time.Minute)
	require.ErrorContains(t, err, "not all migrations are applied")
}

// A program without pgx has leases too.
func TestLeaseByDatabaseSQL(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	db := stdlib.OpenDBFromPool(w.pool)
	defer db.Close() //nolint:errcheck // its connections are the pool's
	g, err := txidem.NewSQL(db, &txidem.Config{Consumer: consumer})
	require.NoError(t, err)
	l, _, err := g.Lease(t.Context(), "m", time.Minute)
	require.NoError(t, err)
	require.NoError(t, l.Extend(t.Context(), time.Minute))
	require.NoError(t, l.Confirm(t.Context()))
	w.requireOutcome(txidem.Duplicate, "m", w.ok)
}

// Of two copies at once one runs. The lease is extended while it does, and a failure frees the message at once.
func TestWrapLease(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	inside, release := make(chan struct{}, 1), make(chan error)
	var calls atomic.Int64
	handle := txidem.WrapLease(w.guard, txidem.MinLease, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		calls.Add(1)
		_, err := w.guard.Process(ctx, "m", w.ok)
		require.ErrorIs(t, err, txidem.ErrAlreadyClaimed)
		inside <- struct{}{}
		return <-release
	})
	done := make(chan error)
	deliver := func() { done <- handle(t.Context(), "m") }
	go deliver()
	<-inside
	require.ErrorIs(t, handle(t.Context(), "m"), txidem.ErrInFlight)
	var first string
	require.NoError(t, w.pool.QueryRow(t.Context(), `SELECT lease_until::text FROM txidem_messages`).Scan(&first))
	w.waitFor(`SELECT lease_until > $1::text::timestamptz + interval '2 seconds' FROM txidem_messages`, first)
	release <- errPoison
	require.Equal(t, errPoison, <-done, "the handler's own error")

	go deliver()
	<-inside
	release <- nil
	require.NoError(t, <-done)
	require.NoError(t, handle(t.Context(), "m"), "a duplicate")
	require.EqualValues(t, 2, calls.Load())
	var outcomes []txidem.Outcome
	for _, told := range w.told.list() {
		if told.Err == nil {
			outcomes = append(outcomes, told.Outcome)
		}
	}
	require.Equal(t, []txidem.Outcome{txidem.Processed, txidem.Duplicate}, outcomes)
}

// A handler that panics, or ends its goroutine, frees the message.
func TestWrapLeaseAfterAPanic(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, end := range []func(){func() { panic("boom") }, runtime.Goexit} {
		handle := txidem.WrapLease(w.guard, time.Minute, itself, func(context.Context, *txidem.Lease, string) error {
			end()
			return nil
		})
		done := make(chan any)
		go func() {
			defer func() { done <- recover() }()
			_ = handle(t.Context(), "m")
		}()
		<-done
		require.NoError(t, w.lease("m").Release(t.Context()))
	}
}

// An owner whose lease has ended is told, and what it has done is not recorded.
func TestWrapLeaseIsLost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for name, hides := range map[string]bool{"returns its error": false, "hides it": true} {
		err := txidem.WrapLease(w.guard, txidem.MinLease, itself, func(ctx context.Context, l *txidem.Lease, _ string) error {
			w.lapse()
			next := w.lease(name)
			require.Greater(t, next.Token(), l.Token())
			<-ctx.Done()
			require.ErrorIs(t, context.Cause(ctx), txidem.ErrLeaseLost)
			require.NoError(t, next.Confirm(t.Context()))
			if hides {
				return nil
			}
			return ctx.Err()
		})(t.Context(), name)
		require.ErrorIs(t, err, txidem.ErrLeaseLost, name)
		require.True(t, txidem.Retryable(err), name)
		w.requireOutcome(txidem.Duplicate, name, w.ok)
	}
}

// A connection that goes silent costs neither the lease, when it was to be extended there, nor its confirmation: another
// connection is asked in time.
func TestWrapLeaseOnASilentConnection(t *testing.T) {
	t.Parallel()
	const long = 6 * time.Second
	for name, work := range map[string]func(w *world, c *cutter){
		"when it is confirmed": func(*world, *cutter) {},
		"when it is extended": func(w *world, c *cutter) {
			w.waitFor(`SELECT lease_until > clock_timestamp() + $1::interval * 0.9 FROM txidem_messages`, long)
			require.False(t, c.armed.Load(), "the first extension was lost")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			c := w.throughProxy(txidem.Config{}, pgproxy.ToServer)
			c.verdict = pgproxy.Swallow
			err := txidem.WrapLease(c.guard, long, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
				w.exec(`UPDATE txidem_messages SET lease_until = lease_until - $1::interval * 0.2`, long) // so that it is seen to grow
				c.armed.Store(true)
				work(w, c)
				return ctx.Err()
			})(t.Context(), "m")
			require.NoError(t, err)
			require.False(t, c.armed.Load(), "a message was lost")
			w.requireOutcome(txidem.Duplicate, "m", w.ok)
		})
	}
}

// What has succeeded is confirmed although the delivery's context has ended.
func TestWrapLeaseConfirmsAfterTheEndOfTheContext(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	require.NoError(t, txidem.WrapLease(w.guard, time.Minute, itself, func(context.Context, *txidem.Lease, string) error {
		cancel()
		return nil
	})(ctx, "m"))
	w.requireOutcome(txidem.Duplicate, "m", w.ok)
}

// The simple pair, for a Guard and in memory.
func TestClaimingStore(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	memory, err := txidem.NewMemoryStore(nil)
	require.NoError(t, err)
	for name, s := range map[string]txidem.ClaimingStore{"Guard": w.guard, "MemoryStore": memory} {
		claim := func(want bool) {
			t.Helper()
			got, err := s.Claim(t.Context(), "m")
			require.NoError(t, err, name)
			require.Equal(t, want, got, name)
		}
		claim(true)
		_, err := s.Claim(t.Context(), "m")
		require.ErrorIs(t, err, txidem.ErrInFlight, name)
		require.NoError(t, s.Release(t.Context(), "m"), name)
		require.NoError(t, s.Release(t.Context(), "m"), name)
		claim(true)
		require.NoError(t, s.Remember(t.Context(), "m"), name)
		claim(false)
		require.NoError(t, s.Release(t.Context(), "m"), name)
		claim(false)
		require.NoError(t, s.Forget(t.Context(), "m"), name)
		claim(true)
		for range 2 {
			free, err := s.Claim(t.Context(), "")
			require.NoError(t, err, name)
			require.True(t, free, name)
		}
	}
}

// A claim is the store's until it has ended: what failed can be tried again.
func TestClaimIsEndedAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	over, cancel := context.WithCancel(t.Context())
	cancel()
	for name, end := range map[string]func(context.Context, string) error{
		"released": w.guard.Release, "remembered": w.guard.Remember,
	} {
		_, err := w.guard.Claim(t.Context(), name)
		require.NoError(t, err)
		require.ErrorIs(t, end(over, name), context.Canceled, name)
		require.NoError(t, end(t.Context(), name), name)
		mine, err := w.guard.Claim(t.Context(), name)
		require.NoError(t, err, name)
		require.Equal(t, name == "released", mine, name)
	}
}

// A lease that was waited for, for longer than it lasts, lasts as long as any other.
func TestWrapLeaseAfterALongWait(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first := w.hold(w.guard, "m")
	done := make(chan error, 1)
	go func() {
		done <- txidem.WrapLease(w.guard, txidem.MinLease, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
			sleepIn(ctx, txidem.MinLease/2)
			return context.Cause(ctx)
		})(t.Context(), "m")
	}()
	w.waitForLockWaiters(1)
	time.Sleep(txidem.MinLease * 3 / 2)
	first.end(errPoison)
	require.NoError(t, <-done)
}

// sleepIn waits until d has passed, or ctx has ended.
func sleepIn(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// Goroutines may share a lease. It is the race detector that says so.
func TestLeaseIsExtendedAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, conns(8))
	l := w.lease("m")
	copiesAtOnce(t, 8, func(int) (txidem.Outcome, error) {
		for range 50 {
			if err := l.Extend(t.Context(), time.Minute); err != nil {
				return 0, err
			}
		}
		return txidem.Claimed, nil
	})
	require.NoError(t, l.Confirm(t.Context()))
}

// A handler that has confirmed by itself can go on: there is no lease any more that could be lost.
func TestWrapLeaseConfirmedByTheHandler(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	err := txidem.WrapLease(w.guard, txidem.MinLease, itself, func(ctx context.Context, l *txidem.Lease, _ string) error {
		require.NoError(t, l.Confirm(ctx))
		sleepIn(ctx, txidem.MinLease*3/2)
		return context.Cause(ctx)
	})(t.Context(), "m")
	require.NoError(t, err)
	w.requireOutcome(txidem.Duplicate, "m", w.ok)
}

// When there is no connection to extend a lease by, its end says so.
func TestWrapLeaseWithoutAConnection(t *testing.T) {
	t.Parallel()
	w := newWorld(t, conns(1))
	err := txidem.WrapLease(w.guard, txidem.MinLease, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		return w.pool.AcquireFunc(ctx, func(*pgxpool.Conn) error {
			<-ctx.Done()
			return ctx.Err()
		})
	})(t.Context(), "m")
	require.ErrorIs(t, err, txidem.ErrLeaseLost)
	require.ErrorContains(t, err, "take a connection from the pool")
}

// A handler that has gone on for long after the end of its lease is told the same as one that has not.
func TestWrapLeaseIsLongOver(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	err := txidem.WrapLease(w.guard, txidem.MinLease, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		w.lapse()
		<-ctx.Done()
		time.Sleep(6 * time.Second) // beyond the time in which it would be confirmed
		return nil
	})(t.Context(), "m")
	require.ErrorIs(t, err, txidem.ErrLeaseLost)
}

// The observer is told of a message that is leased although it is too old.
func TestLeaseOfAnOldMessage(t *testing.T) {
	t.Parallel()
	w := newWorld(t, expiring, made(time.Now().Add(-2*retention)), func(c *txidem.Config) { c.RunTooOld = true })
	require.NoError(t, w.lease("m").Confirm(t.Context()))
	h := func(context.Context, *txidem.Lease, string) error { return nil }
	require.NoError(t, txidem.WrapLease(w.guard, time.Minute, itself, h)(t.Context(), "n"))
	for _, told := range w.told.list() {
		require.True(t, told.TooOld, told.ID)
	}
}

// A handler under a lease has no connection that another call could be waiting for.
func TestLeaseHasNoConnection(t *testing.T) {
	t.Parallel()
	w := newWorld(t, conns(1))
	err := txidem.WrapLease(w.guard, time.Minute, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		return w.pool.AcquireFunc(ctx, func(*pgxpool.Conn) error {
			short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
			defer cancel()
			return w.guard.Remember(short, "other")
		})
	})(t.Context(), "m")
	require.ErrorContains(t, err, "take a connection from the pool")
	require.NotContains(t, err.Error(), "use its tx")
}

// A database that is away for longer than a call waits for it is waited for while the lease lasts: the effect is made.
func TestWrapLeaseWhileTheDatabaseIsAway(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *txidem.Config) { c.Retry.MaxTime = 50 * time.Millisecond })
	back := make(chan struct{})
	err := txidem.WrapLease(w.guard, time.Minute, itself, func(context.Context, *txidem.Lease, string) error {
		w.allowConnections(false)
		w.pool.Reset()
		go func() {
			defer close(back)
			time.Sleep(500 * time.Millisecond)
			w.allowConnections(true)
		}()
		return nil
	})(t.Context(), "m")
	<-back
	require.NoError(t, err)
	w.requireOutcome(txidem.Duplicate, "m", w.ok)
}

// A handler that has confirmed by itself has succeeded, whatever becomes of the record after that.
func TestWrapLeaseConfirmedAndForgotten(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	require.NoError(t, txidem.WrapLease(w.guard, time.Minute, itself, func(_ context.Context, l *txidem.Lease, m string) error {
		require.NoError(t, l.Confirm(t.Context()))
		return w.guard.Forget(t.Context(), m) // by an operator, who has it delivered again
	})(t.Context(), "m"))
	w.requireOutcome(txidem.Processed, "m", w.ok)
}

// Remember and Release of a claim do not wait for a table that is locked, no more than Remember without one does.
func TestClaimOnALockedTable(t *testing.T) {
	t.Parallel()
	w := newWorld(t, inFlightWait(100*time.Millisecond))
	for name, end := range map[string]func(context.Context, string) error{
		"released": w.guard.Release, "remembered": w.guard.Remember,
	} {
		_, err := w.guard.Claim(t.Context(), name)
		require.NoError(t, err)
		require.NoError(t, pgx.BeginFunc(t.Context(), w.pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(t.Context(), `LOCK TABLE txidem_messages`)
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
			defer cancel()
			require.ErrorIs(t, end(ctx, name), txidem.ErrInFlight, name)
			return nil
		}))
		require.NoError(t, end(t.Context(), name), name)
	}
}

package records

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
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// lease takes a lease that must be had.
func lease(w *fixture.World, id string) *txidem.Lease {
	w.T.Helper()
	l, outcome, err := w.Guard.Lease(w.T.Context(), id, time.Minute)
	require.NoError(w.T, err)
	require.Equal(w.T, txidem.Claimed, outcome)
	require.Equal(w.T, id, l.ID())
	return l
}

// requireEndsWithin asserts that a time is to come by the server's clock, within that interval.
func requireEndsWithin(w *fixture.World, at time.Time, within string) {
	w.T.Helper()
	require.Equal(w.T, 1, w.Count(`SELECT ($1 BETWEEN now() AND now() + $2::text::interval)::int`, at, within))
}

// lapse ends every lease, as time does.
func lapse(w *fixture.World) {
	w.T.Helper()
	w.Exec(`UPDATE txidem_messages SET lease_until = lease_until - interval '1 day' WHERE processed_at IS NULL`)
}

// A leased message is in flight to everybody: through every door, and to the seen-set. When it is confirmed it is a duplicate.
func TestLease(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode)
		for name, deliver := range fixture.EntryPoints {
			l := lease(w, name)
			_, err := deliver(t.Context(), w.Guard, w.Pool, name)
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			_, _, err = w.Guard.Lease(t.Context(), name, time.Minute)
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			_, err = w.Guard.Seen(t.Context(), name)
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			require.ErrorIs(t, w.Guard.Forget(t.Context(), name), txidem.ErrInFlight, name)
			requireEndsWithin(w, l.Until(), "1 minute")

			require.NoError(t, l.Confirm(t.Context()))
			require.NoError(t, l.Confirm(t.Context()), "twice")
			require.NoError(t, l.Release(t.Context()), "can be deferred")
			outcome, err := deliver(t.Context(), w.Guard, w.Pool, name)
			require.NoError(t, err)
			require.Equal(t, txidem.Duplicate, outcome, name)
			again, outcome, err := w.Guard.Lease(t.Context(), name, time.Minute)
			require.NoError(t, err)
			require.Nil(t, again)
			require.Equal(t, txidem.Duplicate, outcome)
		}
		w.DB.Invariant(t)
	})
}

// When a lease has ended, the message can be had through every door, and its owner has lost it.
func TestLeaseThatHasEnded(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode)
		for name, deliver := range fixture.EntryPoints {
			stale := lease(w, name)
			lapse(w)
			require.ErrorIs(t, stale.Confirm(t.Context()), txidem.ErrLeaseLost, "nobody has taken it over, and it has ended")
			require.ErrorIs(t, stale.Extend(t.Context(), time.Minute), txidem.ErrLeaseLost)
			counts := fixture.DeliverConcurrently(t, 10, func(int) (txidem.Outcome, error) {
				return deliver(t.Context(), w.Guard, w.Pool, name)
			})
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 9}, counts, name)
			for doing, err := range map[string]error{
				"Confirm": stale.Confirm(t.Context()),
				"Extend":  stale.Extend(t.Context(), time.Minute),
				"Release": stale.Release(t.Context()),
			} {
				require.ErrorIs(t, err, txidem.ErrLeaseLost, "%s: %s", name, doing)
			}
			seen, err := w.Guard.Seen(t.Context(), name)
			require.NoError(t, err)
			require.True(t, seen, "the record of the one who took over stays")
		}
		w.RequireEffects(len(fixture.EntryPoints))
	})
}

// The token of a key grows whatever has become of its record since.
func TestFencingTokensGrow(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	last := uint64(0)
	for round := range 3 {
		for name, end := range map[string]func(l *txidem.Lease) error{
			"released": func(l *txidem.Lease) error { return l.Release(t.Context()) },
			"ended":    func(*txidem.Lease) error { lapse(w); return nil },
			"forgotten": func(l *txidem.Lease) error {
				return errors.Join(l.Confirm(t.Context()), w.Guard.Forget(t.Context(), "m"))
			},
			"expired": func(l *txidem.Lease) error {
				err := l.Confirm(t.Context())
				w.Age(2 * fixture.Retention)
				return err
			},
			"processed by another, and forgotten": func(*txidem.Lease) error {
				lapse(w)
				w.RequireOutcome(txidem.Processed, "m", w.OK)
				return w.Guard.Forget(t.Context(), "m")
			},
			"swept": func(*txidem.Lease) error {
				lapse(w)
				_, err := w.Guard.Sweep(t.Context(), fixture.QuickSweep)
				require.Zero(t, w.Count(`SELECT count(*) FROM txidem_messages`))
				return err
			},
		} {
			l := lease(w, "m")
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
	w := fixture.New(t)
	l := lease(w, "m")
	for _, d := range []time.Duration{0, -time.Second, time.Millisecond, 365 * 24 * time.Hour} {
		_, _, err := w.Guard.Lease(t.Context(), "n", d)
		require.ErrorIs(t, err, txidem.ErrMisuse, d)
		require.ErrorContains(t, err, "from 1s to 24h", d)
		require.ErrorIs(t, l.Extend(t.Context(), d), txidem.ErrMisuse, d)
		require.Panics(t, func() {
			txidem.WrapLease(w.Guard, d, fixture.Itself, func(context.Context, *txidem.Lease, string) error { return nil })
		})
	}
	require.NoError(t, l.Confirm(t.Context()), "nothing is lost")
	none, outcome, err := w.Guard.Lease(t.Context(), "", time.Minute)
	require.NoError(t, err)
	require.Equal(t, txidem.Unguarded, outcome)
	require.NoError(t, errors.Join(none.Extend(t.Context(), time.Minute), none.Confirm(t.Context()), none.Release(t.Context())))
	w.Exec(`ALTER TABLE txidem_messages DROP COLUMN lease_until`)
	_, _, err = w.Guard.Lease(t.Context(), "n", time.Minute)
	require.ErrorContains(t, err, "not all migrations are applied")
}

// A program without pgx has leases too.
func TestLeaseByDatabaseSQL(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	db := stdlib.OpenDBFromPool(w.Pool)
	defer db.Close() //nolint:errcheck // its connections are the pool's
	g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
	require.NoError(t, err)
	l, _, err := g.Lease(t.Context(), "m", time.Minute)
	require.NoError(t, err)
	require.NoError(t, l.Extend(t.Context(), time.Minute))
	require.NoError(t, l.Confirm(t.Context()))
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

// Of two copies at once one runs. The lease is extended while it does, and a failure frees the message at once.
func TestWrapLease(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	inside, release := make(chan struct{}, 1), make(chan error)
	var calls atomic.Int64
	handle := txidem.WrapLease(w.Guard, txidem.MinLease, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		calls.Add(1)
		_, err := w.Guard.Process(ctx, "m", w.OK)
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
	require.NoError(t, w.Pool.QueryRow(t.Context(), `SELECT lease_until::text FROM txidem_messages`).Scan(&first))
	w.WaitFor(`SELECT lease_until > $1::text::timestamptz + interval '2 seconds' FROM txidem_messages`, first)
	release <- fixture.ErrPoison
	require.Equal(t, fixture.ErrPoison, <-done, "the handler's own error")

	go deliver()
	<-inside
	release <- nil
	require.NoError(t, <-done)
	require.NoError(t, handle(t.Context(), "m"), "a duplicate")
	require.EqualValues(t, 2, calls.Load())
	var outcomes []txidem.Outcome
	for _, told := range w.Events.List() {
		if told.Err == nil {
			outcomes = append(outcomes, told.Outcome)
		}
	}
	require.Equal(t, []txidem.Outcome{txidem.Processed, txidem.Duplicate}, outcomes)
}

// A handler that panics, or ends its goroutine, frees the message.
func TestWrapLeaseAfterAPanic(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for _, end := range []func(){func() { panic("boom") }, runtime.Goexit} {
		handle := txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, func(context.Context, *txidem.Lease, string) error {
			end()
			return nil
		})
		done := make(chan any)
		go func() {
			defer func() { done <- recover() }()
			_ = handle(t.Context(), "m")
		}()
		<-done
		require.NoError(t, lease(w, "m").Release(t.Context()))
	}
}

// An owner whose lease has ended is told, and what it has done is not recorded.
func TestWrapLeaseIsLost(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for name, hides := range map[string]bool{"returns its error": false, "hides it": true} {
		err := txidem.WrapLease(w.Guard, txidem.MinLease, fixture.Itself, func(ctx context.Context, l *txidem.Lease, _ string) error {
			lapse(w)
			next := lease(w, name)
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
		w.RequireOutcome(txidem.Duplicate, name, w.OK)
	}
}

// A connection that goes silent costs neither the lease, when it was to be extended there, nor its confirmation: another
// connection is asked in time.
func TestWrapLeaseOnASilentConnection(t *testing.T) {
	t.Parallel()
	const long = 6 * time.Second
	for name, work := range map[string]func(w *fixture.World, c *fixture.Cutter){
		"when it is confirmed": func(*fixture.World, *fixture.Cutter) {},
		"when it is extended": func(w *fixture.World, c *fixture.Cutter) {
			w.WaitFor(`SELECT lease_until > clock_timestamp() + $1::interval * 0.9 FROM txidem_messages`, long)
			require.False(t, c.Armed.Load(), "the first extension was lost")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			c := w.ThroughProxy(txidem.Config{}, pgproxy.ToServer)
			c.Verdict = pgproxy.Swallow
			err := txidem.WrapLease(c.Guard, long, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
				w.Exec(`UPDATE txidem_messages SET lease_until = lease_until - $1::interval * 0.2`, long) // so that it is seen to grow
				c.Armed.Store(true)
				work(w, c)
				return ctx.Err()
			})(t.Context(), "m")
			require.NoError(t, err)
			require.False(t, c.Armed.Load(), "a message was lost")
			w.RequireOutcome(txidem.Duplicate, "m", w.OK)
		})
	}
}

// What has succeeded is confirmed although the delivery's context has ended.
func TestWrapLeaseConfirmsAfterTheEndOfTheContext(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	ctx, cancel := context.WithCancel(t.Context())
	require.NoError(t, txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, func(context.Context, *txidem.Lease, string) error {
		cancel()
		return nil
	})(ctx, "m"))
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

// The simple pair, for a Guard and in memory.
func TestClaimingStore(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	memory, err := txidem.NewMemoryStore(nil)
	require.NoError(t, err)
	for name, s := range map[string]txidem.ClaimingStore{"Guard": w.Guard, "MemoryStore": memory} {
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
	w := fixture.New(t)
	over, cancel := context.WithCancel(t.Context())
	cancel()
	for name, end := range map[string]func(context.Context, string) error{
		"released": w.Guard.Release, "remembered": w.Guard.Remember,
	} {
		_, err := w.Guard.Claim(t.Context(), name)
		require.NoError(t, err)
		require.ErrorIs(t, end(over, name), context.Canceled, name)
		require.NoError(t, end(t.Context(), name), name)
		mine, err := w.Guard.Claim(t.Context(), name)
		require.NoError(t, err, name)
		require.Equal(t, name == "released", mine, name)
	}
}

// A lease that was waited for, for longer than it lasts, lasts as long as any other.
func TestWrapLeaseAfterALongWait(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(time.Minute))
	first := w.Hold(w.Guard, "m")
	done, running, release := make(chan error, 1), make(chan struct{}), make(chan struct{})
	go func() {
		done <- txidem.WrapLease(w.Guard, txidem.MinLease, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
			close(running)
			<-release
			return context.Cause(ctx)
		})(t.Context(), "m")
	}()
	w.WaitFor(`SELECT EXISTS (SELECT FROM pg_locks JOIN pg_stat_activity USING (pid)
		WHERE datname = current_database() AND waitstart < now() - $1::text::interval * 1.5)`, txidem.MinLease.String())
	first.End(fixture.ErrPoison)
	await.Receive(t, "the start of the handler", running)
	w.WaitFor(`SELECT lease_until > $1 FROM txidem_messages`, leaseEnd(w))
	close(release)
	require.NoError(t, <-done)
}

// leaseEnd returns when the only lease expires, by the server's clock.
func leaseEnd(w *fixture.World) (end time.Time) {
	w.T.Helper()
	require.NoError(w.T, w.Pool.QueryRow(w.T.Context(), `SELECT lease_until FROM txidem_messages`).Scan(&end))
	return end
}

// waitPast waits until the server's clock has passed a deadline.
func waitPast(w *fixture.World, deadline time.Time) {
	w.T.Helper()
	w.WaitFor(`SELECT now() > $1`, deadline)
}

// Goroutines may share a lease. It is the race detector that says so.
func TestLeaseIsExtendedAtOnce(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(8))
	l := lease(w, "m")
	fixture.DeliverConcurrently(t, 8, func(int) (txidem.Outcome, error) {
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
	w := fixture.New(t)
	err := txidem.WrapLease(w.Guard, txidem.MinLease, fixture.Itself, func(ctx context.Context, l *txidem.Lease, _ string) error {
		end := leaseEnd(w)
		require.NoError(t, l.Confirm(ctx))
		waitPast(w, end.Add(txidem.MinLease/2))
		return context.Cause(ctx)
	})(t.Context(), "m")
	require.NoError(t, err)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

// When there is no connection to extend a lease by, its end says so.
func TestWrapLeaseWithoutAConnection(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	err := txidem.WrapLease(w.Guard, txidem.MinLease, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		return w.Pool.AcquireFunc(ctx, func(*pgxpool.Conn) error {
			<-ctx.Done()
			return ctx.Err()
		})
	})(t.Context(), "m")
	require.ErrorIs(t, err, txidem.ErrLeaseLost)
	require.ErrorContains(t, err, "acquire a connection from the pool")
}

// A handler that has gone on for long after the end of its lease is confirmed, since nobody took the message over.
func TestWrapLeaseIsLongOver(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	err := txidem.WrapLease(w.Guard, txidem.MinLease, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		end := leaseEnd(w)
		lapse(w)
		<-ctx.Done()
		waitPast(w, end.Add(6*time.Second)) // the five seconds of grace for confirming are over
		return nil
	})(t.Context(), "m")
	require.NoError(t, err)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

// The observer is told of a message that is leased although it is too old.
func TestLeaseOfAnOldMessage(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, fixture.MadeAt(time.Now().Add(-2*fixture.Retention)),
		func(c *txidem.Config) { c.RunTooOld = true })
	require.NoError(t, lease(w, "m").Confirm(t.Context()))
	h := func(context.Context, *txidem.Lease, string) error { return nil }
	require.NoError(t, txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, h)(t.Context(), "n"))
	for _, told := range w.Events.List() {
		require.True(t, told.TooOld, told.ID)
	}
}

// A handler under a lease has no connection that another call could be waiting for.
func TestLeaseHasNoConnection(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	err := txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		return w.Pool.AcquireFunc(ctx, func(*pgxpool.Conn) error {
			short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
			defer cancel()
			return w.Guard.Remember(short, "other")
		})
	})(t.Context(), "m")
	require.ErrorContains(t, err, "acquire a connection from the pool")
	require.NotContains(t, err.Error(), "use its tx")
}

// A database that is away for longer than a call waits for it is waited for while the lease lasts: the effect is made.
func TestWrapLeaseWhileTheDatabaseIsAway(t *testing.T) {
	t.Parallel()
	var connects atomic.Int64
	w := fixture.New(t, fixture.Retries(txidem.RetryPolicy{MaxTime: time.Nanosecond}), func(c *pgxpool.Config) {
		c.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
			connects.Add(1)
			return nil
		}
	})
	done := make(chan error, 1)
	go func() {
		done <- txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, func(context.Context, *txidem.Lease, string) error {
			w.AllowConnections(false)
			w.Pool.Reset()
			return nil
		})(t.Context(), "m")
	}()
	await.Until(t, "more connection attempts than one call makes", func() bool { return connects.Load() > 5 || len(done) > 0 })
	w.AllowConnections(true)
	require.NoError(t, <-done)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

// A handler that has confirmed by itself has succeeded, whatever becomes of the record after that.
func TestWrapLeaseConfirmedAndForgotten(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	require.NoError(t, txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, func(_ context.Context, l *txidem.Lease, m string) error {
		require.NoError(t, l.Confirm(t.Context()))
		return w.Guard.Forget(t.Context(), m) // by an operator, who has it delivered again
	})(t.Context(), "m"))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
}

// Remember and Release of a claim do not wait for a table that is locked, no more than Remember without one does.
func TestClaimOnALockedTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(100*time.Millisecond))
	for name, end := range map[string]func(context.Context, string) error{
		"released": w.Guard.Release, "remembered": w.Guard.Remember,
	} {
		_, err := w.Guard.Claim(t.Context(), name)
		require.NoError(t, err)
		require.NoError(t, pgx.BeginFunc(t.Context(), w.Pool, func(tx pgx.Tx) error {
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

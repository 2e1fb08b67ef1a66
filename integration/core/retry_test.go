package core

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// gatedPool lends a third connection only when the gate is open.
type gatedPool struct {
	*pgxpool.Pool
	lent atomic.Int64
	gate chan struct{}
}

func (p *gatedPool) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	if p.lent.Add(1) == 3 {
		<-p.gate
	}
	return p.Pool.Acquire(ctx)
}

// Write skew between two messages under SERIALIZABLE: each reads what the other writes, and neither commits before both
// have read, so that one of them must fail. It runs again when the other one is through, and both are processed.
func TestWriteSkew(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	pool := &gatedPool{Pool: w.Pool, gate: make(chan struct{})}
	g, err := txidem.New(pool, &txidem.Config{Consumer: fixture.Consumer, TxOptions: pgx.TxOptions{IsoLevel: pgx.Serializable}})
	require.NoError(t, err)
	var bothRead sync.WaitGroup
	bothRead.Add(2)
	skewed := func() txidem.Handler {
		first := true
		return func(ctx context.Context, tx pgx.Tx) error {
			var n int
			if err := tx.QueryRow(ctx, `SELECT count(*) FROM biz`).Scan(&n); err != nil {
				return err
			}
			if first {
				first = false
				bothRead.Done()
				bothRead.Wait()
			}
			return w.OK(ctx, tx)
		}
	}
	var deliveries sync.WaitGroup
	var through sync.Once
	for _, id := range []string{"a", "b"} {
		deliveries.Go(func() {
			outcome, err := g.Process(t.Context(), id, skewed())
			if err != nil || outcome != txidem.Processed {
				t.Errorf("%s: %v, %v", id, outcome, err)
			}
			through.Do(func() { close(pool.gate) })
		})
	}
	deliveries.Wait()
	w.RequireCalls(3)
	w.RequireEffects(2)
}

// Conflicts that the handler passes on, wrapped, are tried again in the same delivery.
func TestConflictsAreTriedAgain(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"40001", "40P01"} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			w.RequireOutcome(txidem.Processed, "m", func(ctx context.Context, tx pgx.Tx) error {
				require.NoError(t, w.OK(ctx, tx))
				if w.Calls.Load() < 3 {
					return fmt.Errorf("wrapped: %w", fixture.Raise(ctx, tx, state))
				}
				return nil
			})
			w.RequireCalls(3)
			w.RequireEffects(1)
		})
	}
}

// A conflict that never ends comes back to the caller after MaxAttempts calls of the handler.
func TestConflictsAreTriedABoundedNumberOfTimes(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Retries(txidem.RetryPolicy{MaxAttempts: 3}))
	_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
		w.Calls.Add(1)
		return fixture.Raise(ctx, tx, "40001")
	})
	var pgErr *pgconn.PgError
	require.ErrorAs(t, err, &pgErr)
	require.Equal(t, "40001", pgErr.Code)
	w.RequireCalls(3)
	require.Equal(t, 3, w.Events.List()[0].Attempts)
	w.RequireEffects(0)
}

// A conflict that only COMMIT meets, here in a deferred trigger, is tried again as well.
func TestConflictAtCommit(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`CREATE SEQUENCE runs`)
	w.Exec(`CREATE FUNCTION conflict() RETURNS trigger LANGUAGE plpgsql AS
		'BEGIN IF nextval(''runs'') < 3 THEN RAISE EXCEPTION ''late'' USING ERRCODE = ''40001''; END IF; RETURN NULL; END'`)
	w.Exec(`CREATE CONSTRAINT TRIGGER conflict AFTER INSERT ON biz DEFERRABLE INITIALLY DEFERRED
		FOR EACH ROW EXECUTE FUNCTION conflict()`)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireCalls(3)
	w.RequireEffects(1)
}

// The caller's deadline ends the attempts, however many more the policy allows.
func TestDeadlineIsRespectedBetweenAttempts(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Retries(txidem.RetryPolicy{MaxAttempts: 1000, MaxTime: time.Hour}))
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	_, err := w.Guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		w.Calls.Add(1)
		return fixture.Raise(ctx, tx, "40001")
	})
	require.Error(t, err)
	require.Less(t, w.Calls.Load(), int64(1000))
	w.RequireEffects(0)
}

// A deferred constraint's own refusal, and an application's error, are never tried again.
func TestErrorsOfTheHandlerAreNotTriedAgain(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(ctx context.Context, tx pgx.Tx) error{
		"own error":        func(context.Context, pgx.Tx) error { return errors.New("card declined") },
		"unique violation": func(ctx context.Context, tx pgx.Tx) error { return fixture.Raise(ctx, tx, "23505") },
		"statement failed": func(ctx context.Context, tx pgx.Tx) error { return fixture.Raise(ctx, tx, "22012") },
		"admin's cancel":   func(ctx context.Context, tx pgx.Tx) error { return fixture.Raise(ctx, tx, "57014") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
				w.Calls.Add(1)
				return fail(ctx, tx)
			})
			require.Error(t, err)
			w.RequireCalls(1)
			w.RequireEffects(0)
		})
	}
}

// A copy in flight is a duplicate under the stricter isolation levels too, where the guard's TxOptions choose them.
func TestCopyInFlightUnderStricterLevels(t *testing.T) {
	t.Parallel()
	for _, level := range []pgx.TxIsoLevel{pgx.RepeatableRead, pgx.Serializable} {
		t.Run(string(level), func(t *testing.T) {
			t.Parallel()
			requireCopyInFlightIsADuplicate(fixture.New(t, fixture.Isolation(level), fixture.InFlightWait(time.Minute)))
		})
	}
}

// The same where the session's default isolation level is stricter, and the guard chooses none.
func TestCopyInFlightUnderAStricterDefault(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"repeatable read", "serializable"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			requireCopyInFlightIsADuplicate(fixture.New(t, fixture.DefaultIsolation(level), fixture.InFlightWait(time.Minute)))
		})
	}
}

func requireCopyInFlightIsADuplicate(w *fixture.World) {
	w.T.Helper()
	first := w.Hold(w.Guard, "m")
	waiter := make(chan txidem.Outcome, 1)
	go func() {
		outcome, err := w.Guard.Process(w.T.Context(), "m", w.OK)
		if err != nil {
			w.T.Error(err)
		}
		waiter <- outcome
	}()
	w.WaitForLockWaiters(1)
	first.End(nil)
	require.Equal(w.T, txidem.Duplicate, <-waiter)
	w.RequireCalls(1)
	w.RequireEffects(1)
}

// Forget and Remember meet a copy in flight under a stricter level of the role.
func TestSeenSetUnderStricterLevels(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.DefaultIsolation("serializable"), fixture.InFlightWait(time.Minute))
	for name, call := range map[string]func(context.Context, string) error{
		"Forget": w.Guard.Forget, "Remember": w.Guard.Remember,
	} {
		first := w.Hold(w.Guard, name)
		result := make(chan error, 1)
		go func() { result <- call(t.Context(), name) }()
		w.WaitForLockWaiters(1)
		first.End(nil)
		require.NoError(t, <-result, name)
		seen, err := w.Guard.Seen(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, name == "Remember", seen)
	}
	w.DB.Invariant(t)
}

// A pool full of dead connections costs time and not attempts.
func TestPoolOfDeadConnections(t *testing.T) {
	t.Parallel()
	const n = 16
	w := fixture.New(t, fixture.Conns(n), func(c *pgxpool.Config) { c.MinConns = n }, fixture.Retries(txidem.RetryPolicy{MaxAttempts: 1}))
	w.FillPool()
	w.TerminateOthers()
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireCalls(1)
	w.FillPool()
	w.TerminateOthers()
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.FillPool()
	w.TerminateOthers()
	require.NoError(t, w.Guard.Remember(t.Context(), "n"))
	w.FillPool()
	w.TerminateOthers()
	require.NoError(t, w.Guard.Forget(t.Context(), "n"))
	w.RequireEffects(1)
}

// A connection that is lost while the handler runs is a new transaction, and counts as an attempt.
func TestConnectionLostInTheHandler(t *testing.T) {
	t.Parallel()
	for name, rest := range map[string]func(w *fixture.World, ctx context.Context, tx pgx.Tx) error{
		"noticed by a statement": func(w *fixture.World, ctx context.Context, tx pgx.Tx) error { return w.OK(ctx, tx) },
		"noticed and hidden": func(w *fixture.World, ctx context.Context, tx pgx.Tx) error {
			_ = w.OK(ctx, tx)
			return nil
		},
		"noticed and disguised": func(w *fixture.World, ctx context.Context, tx pgx.Tx) error {
			if err := w.OK(ctx, tx); err != nil {
				return errors.New("could not insert")
			}
			return nil
		},
		"noticed at COMMIT": func(*fixture.World, context.Context, pgx.Tx) error { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			first := true
			w.RequireOutcome(txidem.Processed, "m", func(ctx context.Context, tx pgx.Tx) error {
				if !first {
					return w.OK(ctx, tx)
				}
				first = false
				_, err := tx.Exec(ctx, `INSERT INTO biz (v) VALUES ('lost')`)
				require.NoError(t, err)
				w.TerminateOthers()
				return rest(w, ctx, tx)
			})
			require.Equal(t, 2, w.Events.List()[0].Attempts)
			w.RequireEffects(1)
		})
	}
}

// After the caller's context has ended the handler is not run again.
func TestNoRerunAfterTheContextEnded(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := w.Guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		w.Calls.Add(1)
		defer cancel()
		return fixture.Raise(ctx, tx, "40001")
	})
	require.Error(t, err)
	w.RequireCalls(1)
	w.RequireEffects(0)
}

// A worker that goes silent inside its transaction does not hold the message: the server ends its transaction, the
// message is free, and the worker finds out when it comes back.
func TestSilentWorker(t *testing.T) {
	t.Parallel()
	const limit = time.Second // which a busy machine does not need between two statements
	w := fixture.New(t, fixture.InFlightWait(time.Minute), func(c *txidem.Config) { c.IdleLimit = limit })
	silent := w.Hold(w.Guard, "m")
	w.RequireOutcome(txidem.Processed, "m", w.OK) // waits for the silent one's end
	silent.End(nil)
	require.NoError(t, silent.Err)
	w.RequireCalls(2)
	w.RequireEffects(1)
}

// The limit is for the transaction of a delivery alone, and a stricter one of the session stays.
func TestIdleLimit(t *testing.T) {
	t.Parallel()
	for own, want := range map[string]string{"0": "5min", "2min": "2min", "1h": "5min"} {
		t.Run(own, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Conns(1))
			w.Exec(`SET idle_in_transaction_session_timeout = '` + own + `'`)
			var inside string
			show := func(ctx context.Context, tx pgx.Tx) error {
				return tx.QueryRow(ctx, `SHOW idle_in_transaction_session_timeout`).Scan(&inside)
			}
			for id, outcome := range map[string]txidem.Outcome{"m": txidem.Processed, "": txidem.Unguarded} {
				w.RequireOutcome(outcome, id, show)
				require.Equal(t, want, inside, id)
				require.Equal(t, own, w.Setting("idle_in_transaction_session_timeout"))
			}
			w.DB.Invariant(t)
		})
	}
}

// DDL on the record table behind the back of a prepared claim does not fail a delivery.
func TestTableChangesUnderAPreparedClaim(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	unprepared := func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO biz (v) VALUES ('ok')`)
		return err
	}
	for i, ddl := range []string{
		`SELECT 1`,
		`ALTER TABLE txidem_messages ADD COLUMN note text`,
		`ALTER TABLE txidem_messages DROP COLUMN note`,
		`ALTER TABLE txidem_messages ALTER COLUMN processed_at TYPE timestamptz(3)`,
		`ALTER TABLE txidem_messages ALTER COLUMN message_id TYPE varchar(2000) COLLATE "C"`,
		`ALTER TABLE txidem_messages ALTER COLUMN message_id TYPE text COLLATE "C"`,
		`DISCARD ALL`,
	} {
		w.Exec(ddl)
		id := fmt.Sprintf("m%d", i)
		w.RequireOutcome(txidem.Processed, id, unprepared)
		w.RequireOutcome(txidem.Duplicate, id, unprepared)
	}
	w.Pool.Reset() // what the test itself has prepared went with DISCARD ALL
	w.RequireEffects(7)
}

// A closed pool is an error at once, not something to wait for.
func TestClosedPool(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	pool := w.DB.Pool(t)
	g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer, Retry: txidem.RetryPolicy{MaxTime: time.Hour}})
	pool.Close()
	_, err := g.Process(t.Context(), "m", w.OK)
	require.ErrorContains(t, err, "closed pool")
	require.ErrorContains(t, g.Remember(t.Context(), "m"), "closed pool")
	w.RequireCalls(0)
}

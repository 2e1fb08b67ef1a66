package core

import (
	"context"
	"errors"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A first delivery that failed leaves nothing behind, the second counts, the third is a duplicate.
func TestFailedFirstAttempt(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
		require.NoError(t, w.OK(ctx, tx))
		return io.ErrNoProgress
	})
	require.Equal(t, io.ErrNoProgress, err, "the handler's error comes back as it is")
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireCalls(2)
	w.RequireEffects(1)
}

// The same with the guard as a seen-set: a failed message is not remembered.
func TestFailedFirstAttemptInTheSeenSet(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	result := io.ErrNoProgress
	deliver := txidem.WrapSeen(w.Guard, func(id string) string { return id }, func(ctx context.Context, _ string) error {
		if result != nil {
			w.Calls.Add(1)
			return result
		}
		return pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error { return w.OK(ctx, tx) })
	})
	require.Equal(t, io.ErrNoProgress, deliver(t.Context(), "m"))
	result = nil
	require.NoError(t, deliver(t.Context(), "m"))
	require.NoError(t, deliver(t.Context(), "m"))
	w.RequireCalls(2)
	w.RequireEffects(1)
}

// Without its table every verb fails with ErrNoTable and no handler runs; when the table is back, so is the delivery.
func TestFailedClaim(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "before", w.OK) // the claim is a prepared statement by now
	w.Exec(`ALTER TABLE txidem_messages RENAME TO away`)
	seen := txidem.WrapSeen(w.Guard, func(id string) string { return id }, func(context.Context, string) error {
		t.Error("the handler ran without a look")
		return nil
	})
	for name, err := range map[string]error{
		"Process":  fixture.ErrorOf(w.Process("m")),
		"WrapSeen": seen(t.Context(), "m"),
		"Remember": w.Guard.Remember(t.Context(), "m"),
		"Forget":   w.Guard.Forget(t.Context(), "m"),
		"Seen":     fixture.ErrorOf(w.Guard.Seen(t.Context(), "m")),
		"Check":    w.Guard.Check(t.Context()),
	} {
		require.ErrorIs(t, err, txidem.ErrNoTable, name)
		require.ErrorContains(t, err, "apply the migrations", name)
		require.True(t, txidem.Retryable(err), name)
	}
	w.RequireCalls(1)
	w.Exec(`ALTER TABLE away RENAME TO txidem_messages`)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireEffects(2)
}

// A handler that hides a failed statement is not acked, in whichever way it hid it, and nothing is stored.
func TestHiddenSQLError(t *testing.T) {
	t.Parallel()
	hide := map[string]txidem.Handler{
		"exec": func(ctx context.Context, tx pgx.Tx) error {
			_, _ = tx.Exec(ctx, `SELECT 1/0`)
			return nil
		},
		"query": func(ctx context.Context, tx pgx.Tx) error {
			var n int
			_ = tx.QueryRow(ctx, `SELECT 1/0`).Scan(&n)
			return nil
		},
		"batch": func(ctx context.Context, tx pgx.Tx) error {
			b := &pgx.Batch{}
			b.Queue(`SELECT 1/0`)
			_ = tx.SendBatch(ctx, b).Close()
			return nil
		},
		"savepoint left": func(ctx context.Context, tx pgx.Tx) error {
			sp, err := tx.Begin(ctx)
			require.NoError(t, err)
			_, _ = sp.Exec(ctx, `SELECT 1/0`)
			return nil
		},
	}
	for name, handler := range hide {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
				require.NoError(t, w.OK(ctx, tx))
				return handler(ctx, tx)
			})
			require.ErrorIs(t, err, txidem.ErrTxAborted)
			require.ErrorContains(t, err, "returned nil")
			w.RequireEffects(0)
			w.RequireOutcome(txidem.Processed, "m", w.OK)
			w.RequireEffects(1)
		})
	}
}

// A failed statement that is rolled back to a savepoint is no failure of the delivery.
func TestErrorInsideASavepoint(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "m", func(ctx context.Context, tx pgx.Tx) error {
		err := pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `SELECT 1/0`)
			return err
		})
		require.Error(t, err)
		return w.OK(ctx, tx)
	})
	w.RequireEffects(1)
}

// A handler that panics, also with a query open, or calls Goexit: nothing is stored, the panic reaches the caller with its
// own value, and the next delivery runs.
func TestHandlerThatDoesNotReturn(t *testing.T) {
	t.Parallel()
	leave := map[string]func(ctx context.Context, tx pgx.Tx){
		"panic":  func(context.Context, pgx.Tx) { panic("its own value") },
		"goexit": func(context.Context, pgx.Tx) { runtime.Goexit() },
		"panic with rows open": func(ctx context.Context, tx pgx.Tx) {
			rows, err := tx.Query(ctx, `SELECT generate_series(1, 100000)`)
			require.NoError(t, err)
			require.True(t, rows.Next())
			panic("its own value")
		},
	}
	for name, leave := range leave {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			var value any
			done := make(chan struct{})
			go func() {
				defer close(done)
				defer func() { value = recover() }()
				_, _ = w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
					require.NoError(t, w.OK(ctx, tx))
					leave(ctx, tx)
					return nil
				})
			}()
			<-done
			if name != "goexit" {
				require.Equal(t, "its own value", value)
			}
			told := w.Events.List()
			require.Len(t, told, 1)
			require.ErrorContains(t, told[0].Err, "panicked")
			w.RequireEffects(0)
			w.RequireOutcome(txidem.Processed, "m", w.OK)
			w.RequireEffects(1)
		})
	}
}

// A pool of one connection is enough for everything that a guard does, one call after the other.
func TestOneConnectionIsEnough(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	require.NoError(t, w.Guard.Check(t.Context()))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	_, err := w.Guard.Process(t.Context(), "n", func(context.Context, pgx.Tx) error { return io.EOF })
	require.Equal(t, io.EOF, err)
	require.NoError(t, w.Guard.Forget(t.Context(), "m"))
	require.NoError(t, w.Guard.Remember(t.Context(), "m"))
	seen, err := w.Guard.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireEffects(1)
}

// A handler that uses a pool of one connection beside its transaction waits for a connection that cannot come: it gets
// its deadline, and nothing is stored.
func TestHandlerThatUsesThePool(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
		require.NoError(t, w.OK(ctx, tx))
		ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		_, err := w.Pool.Exec(ctx, `INSERT INTO biz (v) VALUES ('beside')`)
		return err
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	w.RequireEffects(0)
}

// A record belongs to one consumer.
func TestTwoConsumers(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	other := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: "email"})
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	outcome, err := other.Process(t.Context(), "m", w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)

	require.NoError(t, w.Guard.Forget(t.Context(), "m"))
	seen, err := other.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen, "Forget for one consumer leaves the other's record")
	require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages`))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireCalls(3)
	w.DB.Invariant(t)
}

// A message with an empty id runs every time and makes no record; a guard with RequireID refuses it.
func TestEmptyIDRunsUnguarded(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Unguarded, "", w.OK)
	w.RequireOutcome(txidem.Unguarded, "", w.OK)
	_, err := w.Guard.Process(t.Context(), "", func(ctx context.Context, tx pgx.Tx) error {
		require.NoError(t, w.OK(ctx, tx))
		return io.EOF
	})
	require.Equal(t, io.EOF, err)
	require.Equal(t, 2, w.Count(`SELECT count(*) FROM biz`), "an unguarded handler has its transaction all the same")
	require.Zero(t, w.Count(`SELECT count(*) FROM txidem_messages`))
	w.DB.Invariant(t)

	strict := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, RequireID: true})
	_, err = strict.Process(t.Context(), "", w.OK)
	require.ErrorIs(t, err, txidem.ErrInvalidID)
	w.RequireCalls(3)
}

// A duplicate is found without an error on the server: no statement of its delivery fails.
func TestDuplicateCausesNoError(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	tracer := &fixture.ErrorTracer{}
	pool := w.DB.Pool(t, tracer.Install)
	g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer})
	for range 3 {
		outcome, err := g.Process(t.Context(), "m", w.OK)
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate, outcome)
	}
	require.Empty(t, tracer.Errors(), "no statement failed")
	w.RequireEffects(1)
}

// A constraint that fails at COMMIT is the handler's failure: an error, one call, nothing stored.
func TestConstraintThatFailsAtCommit(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
	_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
		require.NoError(t, w.OK(ctx, tx))
		_, err := tx.Exec(ctx, `INSERT INTO late VALUES (1), (1)`)
		return err
	})
	var pgErr *pgconn.PgError
	require.ErrorAs(t, err, &pgErr)
	require.Equal(t, "23505", pgErr.Code)
	require.False(t, errors.Is(err, txidem.ErrCommitUnknown), "the server said why")
	w.RequireCalls(1)
	w.RequireEffects(0)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireEffects(1)
}

// A claim that finds neither a key nor a record is an error and never a duplicate.
func TestClaimThatMakesNoRecord(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`CREATE FUNCTION swallow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`)
	w.Exec(`CREATE TRIGGER swallow BEFORE INSERT ON txidem_messages FOR EACH ROW EXECUTE FUNCTION swallow()`)
	_, err := w.Process("m")
	require.ErrorIs(t, err, txidem.ErrNoRecord)
	require.ErrorIs(t, w.Guard.Remember(t.Context(), "m"), txidem.ErrNoRecord)
	err = pgx.BeginFunc(t.Context(), w.Pool, func(tx pgx.Tx) error {
		_, err := w.Guard.ClaimTx(t.Context(), tx, "m")
		return err
	})
	require.ErrorIs(t, err, txidem.ErrNoRecord)
	w.RequireCalls(0)
	w.RequireEffects(0)
}

// A row of a lease is in flight, in every mode.
func TestLeaseIsInFlight(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`INSERT INTO txidem_messages VALUES ('m', $1, NULL)`, fixture.Consumer)
	_, processErr := w.Process("m")
	joinErr := pgx.BeginFunc(t.Context(), w.Pool, func(tx pgx.Tx) error {
		_, err := w.Guard.ClaimTx(t.Context(), tx, "m")
		return err
	})
	seenErr := txidem.WrapSeen(w.Guard, func(id string) string { return id }, func(context.Context, string) error {
		w.Calls.Add(1)
		return nil
	})(t.Context(), "m")
	for name, err := range map[string]error{
		"Process": processErr, "ClaimTx": joinErr, "WrapSeen": seenErr,
		"Remember": w.Guard.Remember(t.Context(), "m"),
		"Forget":   w.Guard.Forget(t.Context(), "m"),
	} {
		require.ErrorIs(t, err, txidem.ErrInFlight, name)
		require.ErrorContains(t, err, "held by another program", name)
	}
	w.RequireCalls(0)
	require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages WHERE processed_at IS NULL`), "the lease stays")
	w.DB.Invariant(t)
}

// The observer is told once of each delivery, when the connection is back in the pool.
func TestObserverIsToldAfterTheConnectionIsReleased(t *testing.T) {
	t.Parallel()
	var acquired []int32
	w := fixture.New(t, fixture.Conns(1))
	g := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Observer: func(ctx context.Context, d txidem.DeliveryEvent) {
		acquired = append(acquired, w.Pool.Stat().AcquiredConns())
		w.Events.Observe(ctx, d)
		panic("dropped")
	}})
	for range 2 {
		_, err := g.Process(t.Context(), "m", w.OK)
		require.NoError(t, err)
	}
	_, err := g.Process(t.Context(), "n", func(context.Context, pgx.Tx) error { return io.EOF })
	require.Equal(t, io.EOF, err)
	require.Equal(t, []int32{0, 0, 0}, acquired)
	told := w.Events.List()
	require.Len(t, told, 3)
	require.Equal(t, txidem.Processed, told[0].Outcome)
	require.Equal(t, 1, told[0].Attempts)
	require.Equal(t, txidem.Duplicate, told[1].Outcome)
	require.Zero(t, told[1].Attempts)
	require.Equal(t, io.EOF, told[2].Err)
	for _, d := range told {
		require.Equal(t, fixture.Consumer, d.Consumer)
		require.Positive(t, d.Claim)
		require.LessOrEqual(t, d.Claim+d.Handler, d.Total)
	}
}

package core

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A context that ends while the handler runs costs the delivery, and not the connection.
func TestContextEndsInTheHandler(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	backend := w.Count(`SELECT pg_backend_pid()`)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := w.Guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		require.NoError(t, w.OK(ctx, tx))
		cancel()
		return ctx.Err()
	})
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, backend, w.Count(`SELECT pg_backend_pid()`), "the connection survives")
	w.RequireEffects(0)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireEffects(1)
}

// The context is over when the handler returns nil: nothing is committed, and the next delivery runs.
func TestContextIsOverWhenTheHandlerReturnsNil(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	backend := w.Count(`SELECT pg_backend_pid()`)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := w.Guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		defer cancel()
		return w.OK(ctx, tx)
	})
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, backend, w.Count(`SELECT pg_backend_pid()`), "the connection survives")
	w.RequireEffects(0)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireEffects(1)
}

// A statement is cut off by a child context's deadline: the delivery fails and the next one runs, whether the handler
// passes the error on or hides it.
func TestStatementIsCutOff(t *testing.T) {
	t.Parallel()
	for name, hide := range map[string]bool{"passed on": false, "hidden": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			_, err := w.Guard.Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
				require.NoError(t, w.OK(ctx, tx))
				short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
				defer cancel()
				_, err := tx.Exec(short, `SELECT pg_sleep(60)`)
				require.ErrorIs(t, err, context.DeadlineExceeded)
				if hide {
					return nil
				}
				return err
			})
			require.Error(t, err)
			if !hide {
				require.ErrorIs(t, err, context.DeadlineExceeded)
			}
			w.RequireEffects(0)
			w.RequireOutcome(txidem.Processed, "m", w.OK)
			w.RequireEffects(1)
		})
	}
}

// A context that is over before the delivery begins: nothing runs, in any mode.
func TestContextIsOverBefore(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := w.Guard.Process(ctx, "m", w.OK)
	require.ErrorIs(t, err, context.Canceled)
	_, err = w.Guard.Process(ctx, "", w.OK)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, fixture.ErrorOf(w.Guard.Seen(ctx, "m")), context.Canceled)
	require.ErrorIs(t, w.Guard.Remember(ctx, "m"), context.Canceled)
	require.ErrorIs(t, w.Guard.Forget(ctx, "m"), context.Canceled)
	require.ErrorIs(t, w.Guard.Check(ctx), context.Canceled)
	w.RequireCalls(0)
	w.RequireEffects(0)
}

// A context that ends while the claim waits for a copy in flight: its own error comes back, and nothing ran.
func TestContextEndsWhileTheClaimWaits(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(time.Minute))
	first := w.Hold(w.Guard, "m")
	ctx, cancel := context.WithCancel(t.Context())
	waiter := make(chan error, 1)
	go func() { waiter <- fixture.ErrorOf(w.Guard.Process(ctx, "m", w.OK)) }()
	w.WaitForLockWaiters(1)
	cancel()
	err := <-waiter
	require.ErrorIs(t, err, context.Canceled)
	require.NotErrorIs(t, err, txidem.ErrInFlight)
	first.End(nil)
	w.RequireCalls(1)
	w.RequireEffects(1)
}

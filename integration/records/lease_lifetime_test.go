package records

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// requireConfirmed runs a handler under a lease, and requires the message to be acked and recorded.
func requireConfirmed(ctx context.Context, w *fixture.World, d time.Duration, handle func(context.Context)) {
	w.T.Helper()
	require.NoError(w.T, txidem.WrapLease(w.Guard, d, fixture.Itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
		handle(ctx)
		return nil
	})(ctx, "m"))
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

func TestLeaseIsRenewedDuringShutdown(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	ctx, shutdown := context.WithCancel(t.Context())
	defer shutdown()
	requireConfirmed(ctx, w, 2*time.Second, func(ctx context.Context) {
		shutdown()
		require.ErrorIs(t, ctx.Err(), context.Canceled)
		waitPast(w, leaseEnd(w).Add(500*time.Millisecond))
		require.ErrorIs(t, fixture.ErrorOf(w.Process("m")), txidem.ErrInFlight)
	})
}

func TestLeaseIsConfirmedAfterThePoolWasExhausted(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	requireConfirmed(t.Context(), w, time.Second, func(context.Context) {
		require.NoError(t, w.Pool.AcquireFunc(t.Context(), func(*pgxpool.Conn) error {
			await.Until(t, "the lease expires", func() bool { return w.DB.Holds(t, `SELECT lease_until < now() FROM txidem_messages`) })
			return nil
		}))
	})
}

func TestExpiredLeaseIsRenewedWhileItsHandlerRuns(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	requireConfirmed(t.Context(), w, 2*time.Second, func(ctx context.Context) {
		lapse(w)
		w.WaitFor(`SELECT lease_until > now() FROM txidem_messages`)
		require.ErrorIs(t, context.Cause(ctx), txidem.ErrLeaseLost)
		require.ErrorIs(t, fixture.ErrorOf(w.Process("m")), txidem.ErrInFlight)
	})
}

func TestCompleteSucceedsWhileTheTokenMatches(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	expired, overtaken, released := lease(w, "expired"), lease(w, "overtaken"), lease(w, "released")
	require.NoError(t, released.Release(t.Context()))
	lapse(w)
	next := lease(w, "overtaken")
	require.ErrorIs(t, overtaken.Complete(t.Context()), txidem.ErrLeaseLost)
	require.ErrorIs(t, released.Complete(t.Context()), txidem.ErrLeaseLost)
	require.NoError(t, next.Extend(t.Context(), time.Minute))
	require.NoError(t, expired.Complete(t.Context()))
	w.RequireSeen(true, "expired")
}

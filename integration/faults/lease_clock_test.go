package faults

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// clocks are those of clients that are wrong. That of a synctest bubble begins in the year 2000, stands still while the
// client talks to the server, which is outside the bubble, and leaps when it sleeps.
var clocks = map[string]time.Duration{
	"decades late":  0,
	"decades early": 80 * 365 * 24 * time.Hour,
}

// withWrongClocks runs a test in a client with each of the clocks. The pool lives in the bubble, as its timers do.
func withWrongClocks(t *testing.T, test func(t *testing.T, g *txidem.Guard, pool *pgxpool.Pool)) {
	t.Helper()
	for name, ahead := range clocks {
		t.Run(name, func(t *testing.T) {
			db := testdb.New(t)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(ahead)
				pool := newPool(t, db.DSN())
				var wrong bool
				require.NoError(t, pool.QueryRow(t.Context(),
					`SELECT abs(extract(epoch FROM now()) - $1) > 10 * 365 * 86400`, time.Now().Unix()).Scan(&wrong))
				require.True(t, wrong, "the client's clock says %v", time.Now())
				test(t, newGuard(t, pool), pool)
			})
		})
	}
}

// mustLease takes a lease that must be had.
func mustLease(t *testing.T, g *txidem.Guard, id string) *txidem.Lease {
	t.Helper()
	l, outcome, err := g.Lease(t.Context(), id, leaseTime)
	require.NoError(t, err)
	require.Equal(t, txidem.Claimed, outcome)
	return l
}

// Whatever the client's clock says, and however it runs, the server's decides when a lease ends.
func TestLeaseWithAWrongClock(t *testing.T) {
	t.Parallel()
	withWrongClocks(t, func(t *testing.T, g *txidem.Guard, pool *pgxpool.Pool) {
		l := mustLease(t, g, "fast")
		var ends time.Time
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT lease_until FROM txidem_messages`).Scan(&ends))
		require.Equal(t, ends.UnixMicro(), l.Until().UnixMicro(), "the end, by the server's clock")
		time.Sleep(10 * leaseTime) // by the client's clock the lease is over
		_, _, err := g.Lease(t.Context(), "fast", leaseTime)
		require.ErrorIs(t, err, txidem.ErrInFlight)
		require.NoError(t, l.Extend(t.Context(), leaseTime))
		time.Sleep(10 * leaseTime)
		require.NoError(t, l.Confirm(t.Context()))

		l = mustLease(t, g, "slow")
		before := time.Now()
		require.NoError(t, passLease(t.Context(), pool, "slow"))
		require.Equal(t, before, time.Now(), "by the client's clock it has only just begun")
		require.ErrorIs(t, l.Confirm(t.Context()), txidem.ErrLeaseLost)
		require.ErrorIs(t, l.Extend(t.Context(), leaseTime), txidem.ErrLeaseLost)
		next := mustLease(t, g, "slow")
		require.Greater(t, next.Token(), l.Token())
		require.ErrorIs(t, l.Release(t.Context()), txidem.ErrLeaseLost)
		require.NoError(t, next.Confirm(t.Context()))
	})
}

// A handler under a lease is not extended while its client's clock stands still, and is not acked past the end. Where the
// clock runs ahead the lease is extended too early, and kept.
func TestWrapLeaseWithAWrongClock(t *testing.T) {
	t.Parallel()
	withWrongClocks(t, func(t *testing.T, g *txidem.Guard, pool *pgxpool.Pool) {
		itself := func(id string) string { return id }
		fast := txidem.WrapLease(g, leaseTime, itself, func(ctx context.Context, _ *txidem.Lease, _ string) error {
			time.Sleep(10 * leaseTime)
			return ctx.Err()
		})
		require.NoError(t, fast(t.Context(), "fast"))

		slow := txidem.WrapLease(g, leaseTime, itself, func(ctx context.Context, l *txidem.Lease, id string) error {
			require.NoError(t, passLease(ctx, pool, id))
			next := mustLease(t, g, id)
			require.Greater(t, next.Token(), l.Token())
			require.NoError(t, next.Confirm(ctx))
			return ctx.Err() // nil: it has noticed nothing
		})
		require.ErrorIs(t, slow(t.Context(), "slow"), txidem.ErrLeaseLost)
		require.NoError(t, slow(t.Context(), "slow"), "a duplicate")
	})
}

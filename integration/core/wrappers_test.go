package core

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// failingPool returns err instead of a connection while that is set.
type failingPool struct {
	txidem.DB
	err error
}

func (p *failingPool) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	if p.err != nil {
		return nil, p.err
	}
	return p.DB.Acquire(ctx)
}

func TestPoolErrorIsNotALostLease(t *testing.T) {
	t.Parallel()
	ctx, pool := t.Context(), &failingPool{DB: fixture.New(t).Pool}
	g, err := txidem.New(pool, &txidem.Config{Consumer: fixture.Consumer})
	require.NoError(t, err)
	lease, _, err := g.Lease(ctx, "m", time.Minute)
	require.NoError(t, err)

	pool.err = fmt.Errorf("find the tenant: %w", pgx.ErrNoRows)
	for _, err := range []error{lease.Extend(ctx, time.Minute), lease.Complete(ctx), lease.Release(ctx)} {
		require.ErrorIs(t, err, pool.err)
		require.NotErrorIs(t, err, txidem.ErrLeaseLost)
	}
	pool.err = nil
	require.NoError(t, lease.Confirm(ctx))
}

// partialTx panics in every method except QueryRow and Conn.
type partialTx struct {
	pgx.Tx
	inner pgx.Tx
}

func (p partialTx) Conn() *pgx.Conn { return p.inner.Conn() }

func (p partialTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return p.inner.QueryRow(ctx, sql, args...)
}

func TestClaimTxOverAPartialWrapper(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	w.RequireOutcome(txidem.Processed, "expired", w.OK)
	w.Age(2 * fixture.Retention)
	require.NoError(t, pgx.BeginFunc(t.Context(), w.Pool, func(tx pgx.Tx) error {
		outcome, err := w.Guard.ClaimTx(t.Context(), partialTx{inner: tx}, "expired")
		require.Equal(t, txidem.Claimed, outcome)
		return err
	}))
}

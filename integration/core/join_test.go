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

func requireClaim(w *fixture.World, want txidem.Outcome, tx pgx.Tx, id string) {
	w.T.Helper()
	got, err := w.Guard.ClaimTx(w.T.Context(), tx, id)
	require.NoError(w.T, err)
	require.Equal(w.T, want.String(), got.String())
}

// Claim and work in the caller's transaction stand or fall together.
func TestJoinedClaim(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	tx := w.Begin()
	requireClaim(w, txidem.Claimed, tx, "m")
	require.NoError(t, w.OK(t.Context(), tx))
	require.NoError(t, tx.Rollback(t.Context()))
	w.RequireEffects(0)

	tx = w.Begin()
	requireClaim(w, txidem.Claimed, tx, "m")
	require.NoError(t, w.OK(t.Context(), tx))
	require.NoError(t, tx.Commit(t.Context()))
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireEffects(1)

	tx = w.Begin()
	requireClaim(w, txidem.Unguarded, tx, "")
	require.NoError(t, tx.Commit(t.Context()))
	w.RequireEffects(1)
}

// After a duplicate the caller goes on working in its transaction, with its own lock_timeout.
func TestCallerGoesOnAfterAJoinedDuplicate(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	for _, own := range []string{"0", "1234ms"} {
		tx := w.Begin()
		_, err := tx.Exec(t.Context(), `SET LOCAL lock_timeout = '`+own+`'`)
		require.NoError(t, err)
		for _, id := range []string{"fresh-" + own, "m"} {
			_, err := w.Guard.ClaimTx(t.Context(), tx, id)
			require.NoError(t, err)
			var inside string
			require.NoError(t, tx.QueryRow(t.Context(), `SHOW lock_timeout`).Scan(&inside))
			require.Equal(t, own, inside, id)
		}
		require.NoError(t, w.OK(t.Context(), tx))
		require.NoError(t, tx.Commit(t.Context()))
	}
	w.RequireEffects(3)
}

// A guard inside a guard's own transaction is a mistake and never a duplicate, wherever the two claims were made.
func TestAlreadyClaimed(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	same := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer})
	_, err := w.Guard.Process(t.Context(), "m", func(_ context.Context, tx pgx.Tx) error {
		_, err := same.ClaimTx(t.Context(), tx, "m")
		return err
	})
	require.ErrorIs(t, err, txidem.ErrAlreadyClaimed)
	require.False(t, txidem.Retryable(err))
	w.RequireEffects(0)

	tx := w.Begin()
	requireClaim(w, txidem.Claimed, tx, "m")
	sp, err := tx.Begin(t.Context())
	require.NoError(t, err)
	requireAlreadyClaimed(t, w.Guard, sp, "m")
	requireClaim(w, txidem.Claimed, sp, "n") // this row belongs to the savepoint's own transaction id
	requireAlreadyClaimed(t, w.Guard, sp, "n")
	require.NoError(t, sp.Commit(t.Context()))
	requireAlreadyClaimed(t, w.Guard, tx, "n")

	sp, err = tx.Begin(t.Context())
	require.NoError(t, err)
	requireClaim(w, txidem.Claimed, sp, "o")
	require.NoError(t, sp.Rollback(t.Context()))
	requireClaim(w, txidem.Claimed, tx, "o") // rolled back with its savepoint, so free again
	require.NoError(t, tx.Rollback(t.Context()))
	w.RequireEffects(0)
}

func requireAlreadyClaimed(t *testing.T, g *txidem.Guard, tx pgx.Tx, id string) {
	t.Helper()
	_, err := g.ClaimTx(t.Context(), tx, id)
	require.ErrorIs(t, err, txidem.ErrAlreadyClaimed, id)
}

// A record that another transaction committed is a duplicate even when both transactions began in the same microsecond,
// which makes their records look alike: the row's transaction decides, not its time.
func TestSameMicrosecondIsADuplicate(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	tx := w.Begin()
	var now time.Time
	require.NoError(t, tx.QueryRow(t.Context(), `SELECT now()`).Scan(&now))
	w.Exec(`INSERT INTO txidem_messages VALUES ('m', $1, $2)`, fixture.Consumer, now)
	requireClaim(w, txidem.Duplicate, tx, "m")
	require.NoError(t, tx.Rollback(t.Context()))
	w.DB.Invariant(t)
}

// A joined claim waits for a copy in flight, and its wait is bounded.
func TestJoinedClaimWaits(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(time.Minute))
	first := w.Hold(w.Guard, "m")
	short := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, InFlightWait: 20 * time.Millisecond})
	tx := w.Begin()
	_, err := short.ClaimTx(t.Context(), tx, "m")
	require.ErrorIs(t, err, txidem.ErrInFlight)
	require.NoError(t, tx.Rollback(t.Context()))

	tx = w.Begin()
	type result struct {
		outcome txidem.Outcome
		err     error
	}
	waiter := make(chan result, 1)
	go func() {
		outcome, err := w.Guard.ClaimTx(t.Context(), tx, "m")
		waiter <- result{outcome, err}
	}()
	w.WaitForLockWaiters(1)
	first.End(nil)
	require.Equal(t, result{txidem.Duplicate, nil}, <-waiter)
	require.NoError(t, tx.Rollback(t.Context()))
	w.RequireEffects(1)
}

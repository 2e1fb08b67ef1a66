package retention

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// contents returns every row of a record table with every column except message_time.
func contents(w *fixture.World, table string) []string {
	w.T.Helper()
	rows, err := w.Pool.Query(w.T.Context(), `SELECT (to_jsonb(r) - 'message_time')::text FROM `+table+` AS r ORDER BY message_id`)
	require.NoError(w.T, err)
	all, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(w.T, err)
	return all
}

func requireMove(w *fixture.World, cfg txidem.Config, want txidem.MoveResult) {
	w.T.Helper()
	got, err := fixture.NewGuard(w.T, w.Pool, &cfg).Move(w.T.Context(), txidem.MoveOptions{Pause: 1})
	require.NoError(w.T, err)
	require.Equal(w.T, want, got)
}

func storeResult(t *testing.T, g *txidem.Guard, id, fingerprint, result string) (string, txidem.Outcome, error) {
	t.Helper()
	return txidem.ProcessResult(t.Context(), g, id, func(ctx context.Context, tx pgx.Tx) (string, error) {
		return result, fixture.InsertRow(ctx, tx)
	}, txidem.WithFingerprint([]byte(fingerprint)))
}

// storeNew processes a new message whose id is also its fingerprint and its result.
func storeNew(t *testing.T, g *txidem.Guard) string {
	t.Helper()
	id := idAged(time.Hour)
	_, outcome, err := storeResult(t, g, id, id, id)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
	return id
}

// requireStored asserts that a guard knows the fingerprints and results of messages from storeNew.
func requireStored(t *testing.T, g *txidem.Guard, ids ...string) {
	t.Helper()
	for _, id := range ids {
		result, outcome, err := storeResult(t, g, id, id, "ran again")
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate, outcome)
		require.Equal(t, id, result)
		_, _, err = storeResult(t, g, id, "other", "ran again")
		require.ErrorIs(t, err, txidem.ErrFingerprintMismatch)
		batch := g.ProcessBatch(t.Context(), []string{id}, fixture.InsertRows, txidem.WithFingerprints([][]byte{{1}}))
		require.ErrorIs(t, batch[0].Err, txidem.ErrFingerprintMismatch)
	}
}

func takeLease(t *testing.T, g *txidem.Guard, id string) *txidem.Lease {
	t.Helper()
	lease, outcome, err := g.Lease(t.Context(), id, time.Hour)
	require.NoError(t, err)
	require.Equal(t, txidem.Claimed, outcome)
	return lease
}

func endLeases(w *fixture.World) {
	w.T.Helper()
	w.Exec(`UPDATE txidem_messages SET lease_until = now() - interval '1 second' WHERE processed_at IS NULL`)
}

func TestMoveCopiesEveryColumn(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	id := storeNew(t, w.Guard)
	requireMove(w, cfg, txidem.MoveResult{Copied: 1})
	require.Equal(t, contents(w, "txidem_messages"), contents(w, "partitions"))

	w.Exec(`UPDATE partitions SET fingerprint = NULL, result = NULL`) // as an earlier release copied it
	requireStored(t, fixture.NewGuard(t, w.Pool, &cfg), id)
	requireMove(w, cfg, txidem.MoveResult{Copied: 1})

	ended := takeLease(t, w.Guard, idAged(0))
	endLeases(w)
	requireMove(w, cfg, txidem.MoveResult{Copied: 1})
	require.Equal(t, contents(w, "txidem_messages"), contents(w, "partitions"))

	active := takeLease(t, w.Guard, ended.ID())
	requireMove(w, cfg, txidem.MoveResult{Left: 1})
	require.NoError(t, active.Confirm(t.Context()))
	requireMove(w, cfg, txidem.MoveResult{Copied: 1})
	require.Equal(t, contents(w, "txidem_messages"), contents(w, "partitions"))
}

func TestResultsAndFingerprintsDuringMove(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode)
		moving := newTable(w)
		over := moving
		over.Former = ""
		old, both, last := w.Guard, fixture.NewGuard(t, w.Pool, &moving), fixture.NewGuard(t, w.Pool, &over)
		ids := []string{storeNew(t, old), storeNew(t, both)}
		requireStored(t, old, ids...)
		requireStored(t, both, ids...)
		requireMove(w, moving, txidem.MoveResult{Copied: 1})

		ids = append(ids, storeNew(t, last))
		require.NoError(t, both.Remember(t.Context(), ids[2]), "leaves a newer record without a result in the former table")
		requireStored(t, both, ids...)
		requireMove(w, moving, txidem.MoveResult{Copied: 1})
		requireStored(t, last, ids...)
	})
}

func TestResultsAndFingerprintsWhileLeavingBabelQueue(t *testing.T) {
	t.Parallel()
	_, both, last := leavingBabelQueue(t)
	id := storeNew(t, both)
	requireStored(t, both, id)
	requireStored(t, last, id)
}

// The former table predates leases, and the role may not update the new table.
func TestMoveFromOldSchemaWithFewPrivileges(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	w.Exec(`ALTER TABLE txidem_messages DROP lease_until, DROP lease_token, DROP fingerprint, DROP result`)
	processedDaysAgo(w)
	w.Pool = w.DB.Pool(t, w.Role("mover", `GRANT SELECT, UPDATE ON txidem_messages TO {role}`, `GRANT SELECT, INSERT ON partitions TO {role}`))
	requireMove(w, cfg, txidem.MoveResult{Copied: 1})
	requireMove(w, cfg, txidem.MoveResult{})
}

func TestMoveRejectsTargetWithoutColumns(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	storeNew(t, w.Guard)
	w.Exec(`ALTER TABLE partitions DROP lease_until, DROP lease_token, DROP fingerprint, DROP result`)
	_, err := fixture.NewGuard(t, w.Pool, &cfg).Move(t.Context(), txidem.MoveOptions{})
	require.ErrorContains(t, err, "not all migrations are applied")
}

// The record has just expired, but still counts because the producer's clock was ahead.
func TestFingerprintOfJustExpiredRecord(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, fixture.MadeAt(time.Now().Add(-fixture.Retention+3*time.Minute)))
	id := storeNew(t, w.Guard)
	w.Age(fixture.Retention + time.Minute)
	requireStored(t, w.Guard, id)
}

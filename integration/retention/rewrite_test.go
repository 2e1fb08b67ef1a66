package retention

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const sparseRecords = 300

// relocations move the rows of a sparse table into blocks that a walk has already passed.
var relocations = map[string][]string{
	"VACUUM FULL": {`VACUUM FULL txidem_messages`},
	"CLUSTER":     {`CLUSTER txidem_messages USING txidem_messages_pkey`},
	"UPDATE":      {`VACUUM txidem_messages`, `UPDATE txidem_messages SET lease_token = 7`},
}

// fillSparse inserts records behind about 20 empty blocks. The filler is rolled back, so no snapshot keeps VACUUM from removing it.
func fillSparse(w *fixture.World) {
	w.T.Helper()
	w.Exec(`ALTER TABLE txidem_messages SET (autovacuum_enabled = off)`)
	w.Exec(`BEGIN; INSERT INTO txidem_messages SELECT n, 'x', now() FROM generate_series(1, 3500) AS n; ROLLBACK`)
	ids := make([]string, sparseRecords)
	for i := range ids {
		ids[i] = idAged(time.Hour)
	}
	w.Exec(`INSERT INTO txidem_messages SELECT unnest($1::text[]), $2::text, now() - interval '1 hour'`, ids, fixture.Consumer)
}

// forEachRelocation runs a walk in one call and in resumed calls of one step. relocate acts on its first call only.
func forEachRelocation(t *testing.T, test func(w *fixture.World, maxTime time.Duration, relocate func())) {
	t.Helper()
	for name, statements := range relocations {
		for mode, maxTime := range map[string]time.Duration{"one call": 0, "resumed": time.Nanosecond} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				w, pending := fixture.New(t), statements
				fillSparse(w)
				test(w, maxTime, func() {
					for _, sql := range pending {
						w.Exec(sql)
					}
					pending = nil
				})
			})
		}
	}
}

func TestMoveFindsRelocatedRows(t *testing.T) {
	t.Parallel()
	forEachRelocation(t, func(w *fixture.World, maxTime time.Duration, relocate func()) {
		cfg := newTable(w)
		o := txidem.MoveOptions{Pause: 1, MaxTime: maxTime, Progress: func(txidem.MoveResult, int64) { relocate() }}
		var total txidem.MoveResult
		for more := true; more; more = o.From != 0 {
			result, err := fixture.NewGuard(w.T, w.Pool, &cfg).Move(w.T.Context(), o)
			require.NoError(w.T, err)
			total.Copied, total.Left, o.From = total.Copied+result.Copied, total.Left+result.Left, result.Next
		}
		require.Equal(w.T, txidem.MoveResult{Copied: sparseRecords}, total)
		require.Equal(w.T, contents(w, "txidem_messages"), contents(w, "partitions"))
	})
}

func TestForgetBetweenFindsRelocatedRows(t *testing.T) {
	t.Parallel()
	forEachRelocation(t, func(w *fixture.World, maxTime time.Duration, relocate func()) {
		o := txidem.SweepOptions{Pause: 1, MaxTime: maxTime, Progress: func(txidem.SweepProgress) { relocate() }}
		var deleted int64
		for more := true; more; more = o.From != 0 {
			result, err := w.Guard.ForgetBetween(w.T.Context(), time.Now().Add(-oneDay), time.Now(), o)
			require.NoError(w.T, err)
			deleted, o.From = deleted+result.Deleted, result.Next
		}
		require.Zero(w.T, records(w))
		require.EqualValues(w.T, sparseRecords, deleted)
	})
}

func TestForgetBetweenReportsLockedRecord(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	recorded(w, "m", 3, "1 hour")
	holder := w.Begin()
	_, err := holder.Exec(t.Context(), `DELETE FROM txidem_messages WHERE message_id = 'm2'`)
	require.NoError(t, err)
	result, err := w.Guard.ForgetBetween(t.Context(), time.Now().Add(-oneDay), time.Now(), fixture.QuickSweep)
	require.NoError(t, holder.Rollback(t.Context()))
	require.ErrorIs(t, err, txidem.ErrInFlight)
	require.Equal(t, txidem.SweepResult{Deleted: 2}, result)
}

// A range that ends in the future does not chase the messages that are processed during the call.
func TestForgetBetweenEndsUnderTraffic(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	recorded(w, "m", 3, "1 hour")
	result, err := w.Guard.ForgetBetween(t.Context(), time.Now().Add(-oneDay), time.Now().Add(oneDay), txidem.SweepOptions{
		Progress: func(txidem.SweepProgress) { w.RequireOutcome(txidem.Processed, fixture.UUID(), w.OK) },
	})
	require.NoError(t, err)
	require.Equal(t, txidem.SweepResult{Deleted: 3}, result)
}

// An instance that only knows the former table keeps writing, so the move must not report that it is complete.
func TestMoveCountsRecordsThatKeepArriving(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	processedDaysAgo(w)
	result, err := fixture.NewGuard(t, w.Pool, &cfg).Move(t.Context(), txidem.MoveOptions{
		Pause: 1, Progress: func(txidem.MoveResult, int64) { w.RequireOutcome(txidem.Processed, idAged(0), w.OK) },
	})
	require.NoError(t, err)
	require.Equal(t, txidem.MoveResult{Copied: int64(records(w) - 1), Left: 1}, result)
}

// worldOn connects to a server that the test has started.
func worldOn(t *testing.T, server *pgserver.Local) *fixture.World {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), server.DSN())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return &fixture.World{T: t, Pool: pool, Guard: fixture.NewGuard(t, pool, keeping(10*oneDay))}
}

// migratedWorldOn also creates the tables.
func migratedWorldOn(t *testing.T, server *pgserver.Local) *fixture.World {
	t.Helper()
	w := worldOn(t, server)
	_, err := migrations.Apply(t.Context(), w.Pool, nil)
	require.NoError(t, err)
	w.Exec(`CREATE TABLE biz (v text)`)
	return w
}

// The promoted standby never received the first step, and it crashes after the second.
func TestMoveResumesAfterFailover(t *testing.T) {
	t.Parallel()
	primary := testdb.StartLocal(t, map[string]string{"fsync": "off"})
	w := migratedWorldOn(t, primary)
	requireDelivery(t, txidem.Processed, w.Guard, idAged(0))
	fillSparse(w)
	cfg := newTable(w)
	standby, err := primary.Standby(t.Context(), pgserver.Options{Settings: map[string]string{"fsync": "off"}})
	require.NoError(t, err)
	defer func() { require.NoError(t, standby.Stop(t.Context())) }()
	promoted := worldOn(t, standby)
	promoted.Exec(`SELECT pg_promote()`)

	first, err := fixture.NewGuard(t, w.Pool, &cfg).Move(t.Context(), txidem.MoveOptions{MaxTime: 1})
	require.NoError(t, err)
	require.EqualValues(t, 1, first.Copied)
	steps := 0
	rest, err := fixture.NewGuard(t, promoted.Pool, &cfg).Move(t.Context(), txidem.MoveOptions{
		From: first.Next, Pause: 1, Progress: func(txidem.MoveResult, int64) {
			if steps++; steps == 1 {
				require.NoError(t, standby.Restart(t.Context()))
			}
		},
	})
	require.NoError(t, err)
	require.Equal(t, txidem.MoveResult{Copied: sparseRecords + 1}, rest)
	require.Equal(t, contents(w, "txidem_messages"), contents(promoted, "partitions"))
}

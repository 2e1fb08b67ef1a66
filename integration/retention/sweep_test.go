package retention

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem"
)

// keepAnHour has records expire. A sweep removes those that are older than an hour and five minutes.
func keepAnHour(c *txidem.Config) { c.Retention = time.Hour }

// recorded makes n records of messages that were processed so long ago. Their ids are name1, name2 and so on.
func recorded(w *fixture.World, name string, n int, ago string) {
	w.T.Helper()
	w.Exec(`INSERT INTO txidem_messages SELECT $1::text || n, $2::text, now() - $3::text::interval
		FROM generate_series(1, $4::int) AS n`, name, fixture.Consumer, ago, n)
}

func records(w *fixture.World) int {
	w.T.Helper()
	return w.Count(`SELECT count(*) FROM txidem_messages`)
}

// requireSweep sweeps and asserts how many records that removed.
func requireSweep(w *fixture.World, deleted int, o txidem.SweepOptions) {
	w.T.Helper()
	result, err := w.Guard.Sweep(w.T.Context(), o)
	require.NoError(w.T, err)
	require.Equal(w.T, txidem.SweepResult{Deleted: int64(deleted)}, result)
}

// A sweep removes what has expired, step by step, and nothing else.
func TestSweep(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	recorded(w, "old", 100_000, "66 minutes")
	recorded(w, "live", 1000, "64 minutes")
	w.Exec(`INSERT INTO txidem_messages VALUES ('held', $1::text, NULL), ('old1', 'email', now() - interval '1 year')`,
		fixture.Consumer)
	steps, last := 0, txidem.SweepProgress{}
	requireSweep(w, 100_000, txidem.SweepOptions{Pause: time.Millisecond, Progress: func(p txidem.SweepProgress) {
		steps++
		require.Equal(t, 101_002-int(p.Deleted), records(w), "each step is committed")
		require.Greater(t, p.Scanned, last.Scanned)
		last = p
	}})
	require.Greater(t, steps, 5)
	require.Equal(t, last.Blocks, last.Scanned)
	require.Equal(t, 1000, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id LIKE 'live%'`))
	require.Equal(t, 2, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id IN ('held', 'old1')`))
	requireSweep(w, 0, fixture.QuickSweep)
	w.DB.Invariant(t)
}

// An hour is an hour wherever the sessions think they are.
func TestSweepGoesByTheServersClock(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	cfg := &txidem.Config{Consumer: fixture.Consumer, Retention: time.Hour}
	in := func(zone string) *txidem.Guard {
		return fixture.NewGuard(t, w.DB.Pool(t, fixture.SessionSetting("TimeZone", zone)), cfg)
	}
	writer, reader := in("Asia/Tokyo"), in("UTC")
	for id, ago := range map[string]string{"old": "66 minutes", "live": "64 minutes"} {
		_, err := writer.Process(t.Context(), id, w.OK)
		require.NoError(t, err)
		w.Exec(`UPDATE txidem_messages SET processed_at = processed_at - $1::text::interval WHERE message_id = $2::text`, ago, id)
	}
	result, err := reader.Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	require.Equal(t, int64(1), result.Deleted)
	require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id = 'live'`))
}

// The longest retention there is does not turn into a short one.
func TestTheLongestRetention(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, func(c *txidem.Config) { c.Retention = math.MaxInt64 })
	for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
		w.RequireOutcome(want, "m", w.OK)
	}
	recorded(w, "old", 10, "200 years")
	requireSweep(w, 0, fixture.QuickSweep)
	recorded(w, "older", 10, "300 years")
	requireSweep(w, 10, fixture.QuickSweep)
}

// What there is to refuse is refused before anything is sent.
func TestSweepRefuses(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	ctx := t.Context()
	for text, o := range map[string]txidem.SweepOptions{
		"Pause is negative": {Pause: -1}, "MaxTime is negative": {MaxTime: -1}, "From is negative": {From: -1},
	} {
		_, err := w.Guard.Sweep(ctx, o)
		require.ErrorContains(t, err, text)
		require.ErrorContains(t, w.Guard.RunSweeper(ctx, time.Hour, o), text)
	}
	for _, every := range []time.Duration{0, -time.Second} {
		require.ErrorContains(t, w.Guard.RunSweeper(ctx, every, fixture.QuickSweep), "must be positive")
	}
	forever := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer})
	var refused *txidem.ConfigError
	_, err := forever.Sweep(ctx, fixture.QuickSweep)
	require.ErrorAs(t, err, &refused)
	require.Equal(t, "Retention", refused.Field)
	require.ErrorAs(t, forever.RunSweeper(ctx, time.Hour, fixture.QuickSweep), &refused)
	_, err = (*txidem.Guard)(nil).Sweep(ctx, fixture.QuickSweep)
	require.ErrorContains(t, err, "create it with New")
}

// A context that ends in the middle leaves a count of what is gone, and the rest to the next sweep.
func TestSweepEndsWithItsContext(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	recorded(w, "old", 20_000, "2 hours")
	ctx, cancel := context.WithCancel(t.Context())
	first, err := w.Guard.Sweep(ctx, txidem.SweepOptions{Progress: func(txidem.SweepProgress) { cancel() }})
	require.ErrorIs(t, err, context.Canceled)
	require.Positive(t, first.Deleted)
	require.Positive(t, first.Next)
	require.Equal(t, 20_000-int(first.Deleted), records(w))
	requireSweep(w, 20_000-int(first.Deleted), txidem.SweepOptions{From: first.Next})
	w.DB.Invariant(t)
}

// A sweep out of time says where it has stopped, and the next one goes on there.
func TestSweepGoesOn(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	recorded(w, "old", 20_000, "2 hours")
	o, sweeps, deleted := txidem.SweepOptions{MaxTime: time.Nanosecond}, 0, 0
	for o.From > 0 || sweeps == 0 {
		result, err := w.Guard.Sweep(t.Context(), o)
		require.NoError(t, err)
		require.True(t, result.Next == 0 || result.Next > o.From)
		o.From = result.Next
		deleted += int(result.Deleted)
		sweeps++
	}
	require.Greater(t, sweeps, 5)
	require.Equal(t, 20_000, deleted)
	require.Zero(t, records(w))
	requireSweep(w, 0, txidem.SweepOptions{From: 1 << 30}) // of a table that was larger
}

// A record that a delivery is claiming anew is passed over, and keeps nobody else waiting.
func TestSweepPassesOverWhatIsHeld(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	recorded(w, "old", 5000, "2 hours")
	holder := w.Begin()
	_, err := holder.Exec(t.Context(), `UPDATE txidem_messages SET processed_at = now() WHERE message_id = 'old17'`)
	require.NoError(t, err)
	requireSweep(w, 4999, fixture.QuickSweep)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	require.NoError(t, holder.Rollback(t.Context()))
	requireSweep(w, 1, fixture.QuickSweep)
	w.RequireSeen(true, "m")
	w.DB.Invariant(t)
}

// A sweep reads by ranges of the table, whatever the mode and however often it has run: neither the whole table nor an index
// is scanned. PostgreSQL counts both for a table, but not the scans of ranges.
func TestSweepScansByRanges(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t)
		w.MigrateOwn()
		w.Exec(`INSERT INTO own.txidem_messages VALUES ('held', $1::text, now() - interval '2 hours')`, fixture.Consumer)
		w.Exec(`INSERT INTO own.txidem_messages SELECT 'live' || n, $1::text, now() FROM generate_series(1, 20000) AS n`,
			fixture.Consumer) // where one step is the whole table, both scans are the same to the planner
		holder := w.Begin()
		_, err := holder.Exec(t.Context(), `UPDATE own.txidem_messages SET processed_at = now() WHERE ctid = '(0,1)'`)
		require.NoError(t, err)
		pool := w.DB.Pool(t, mode, fixture.Conns(1))
		g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer, Schema: "own", Retention: time.Hour})
		for n := range 8 { // the server may take another plan for a prepared statement from its sixth run on
			w.Exec(`INSERT INTO own.txidem_messages SELECT $1::int || '-' || n, $2::text, now() - interval '2 hours'
				FROM generate_series(1, 1000) AS n`, n, fixture.Consumer)
			result, err := g.Sweep(t.Context(), fixture.QuickSweep)
			require.NoError(t, err)
			require.Equal(t, txidem.SweepResult{Deleted: 1000}, result)
		}
		require.NoError(t, holder.Rollback(t.Context()))
		pool.Close() // sessions tell their counts at the latest when they end
		w.WaitFor(`SELECT n_tup_del = 8000 FROM pg_stat_user_tables WHERE schemaname = 'own' AND relname = 'txidem_messages'`)
		scans := w.Count(`SELECT seq_scan + idx_scan FROM pg_stat_user_tables
			WHERE schemaname = 'own' AND relname = 'txidem_messages'`)
		require.LessOrEqual(t, scans, 1, "the making of the key is one")
	})
}

// What a sweep writes for a record, but for the image of each page that the first change after a checkpoint logs.
func TestSweepWAL(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	recorded(w, "old", 10_000, "2 hours")
	tx := w.Begin()
	statement := sqlgen.NewSweep(sqlgen.Table{Layout: layout.Plain, Schema: sqlgen.DefaultSchema, Name: sqlgen.DefaultTable}, sqlgen.Expired).Delete
	used := fixture.ExplainedWAL(t, tx, statement, "(0,0)", "(1000,0)", fixture.Consumer, 3600)
	var left int
	require.NoError(t, tx.QueryRow(t.Context(), `SELECT count(*) FROM txidem_messages`).Scan(&left))
	require.Zero(t, left)
	perRecord := float64(used.Bytes-used.Images*8192) / 10_000
	t.Logf("%.1f WAL bytes a record, %d images", perRecord, used.Images)
	require.Positive(t, perRecord)
	require.LessOrEqual(t, perRecord, 70.0)
	require.NoError(t, tx.Rollback(t.Context()))
}

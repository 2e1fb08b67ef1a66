package core

import (
	"context"
	"crypto/sha256"
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// The round trips of a delivery on a warm connection, counted on the wire: BEGIN and claim, the handler's statement,
// COMMIT. A duplicate takes the first, and one to look at the record and roll back.
func TestRoundTrips(t *testing.T) {
	t.Parallel()
	fixture.InModes(t, fixture.WarmModes, func(t *testing.T, mode func(*pgxpool.Config)) {
		wire := &turns{}
		w := fixture.New(t, mode, wire.through(t))
		w.RequireOutcome(txidem.Processed, "warm", w.OK)
		w.RequireOutcome(txidem.Duplicate, "warm", w.OK)
		plain := wire.during(func() {
			require.NoError(t, pgx.BeginFunc(t.Context(), w.Pool, func(tx pgx.Tx) error { return w.OK(t.Context(), tx) }))
		})
		require.Equal(t, 3, plain, "a transaction without dedupe, for comparison")
		require.Equal(t, 3, wire.during(func() { w.RequireOutcome(txidem.Processed, "m", w.OK) }))
		require.Equal(t, 2, wire.during(func() { w.RequireOutcome(txidem.Duplicate, "m", w.OK) }))

		seenSet := txidem.WrapSeen(w.Guard, func(id string) string { return id }, func(ctx context.Context, _ string) error {
			return pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error { return w.OK(ctx, tx) })
		})
		require.NoError(t, seenSet(t.Context(), "warm seen-set"))
		require.Equal(t, 5, wire.during(func() { require.NoError(t, seenSet(t.Context(), "n")) }), "the seen-set, for comparison")
	})
}

// A pipeline is one round trip, or two with callbacks; a duplicate is two in both cases, and costs the next delivery
// nothing: what was prepared stays prepared.
func TestRoundTripsOfAPipeline(t *testing.T) {
	t.Parallel()
	fixture.InModes(t, fixture.WarmModes, func(t *testing.T, mode func(*pgxpool.Config)) {
		wire := &turns{}
		w := fixture.New(t, mode, wire.through(t))
		returning := func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ($1) RETURNING v`, "ok").
				QueryRow(func(row pgx.Row) error { return row.Scan(new(string)) })
			return nil
		}
		for name, fn := range map[string]txidem.PipelineHandler{"statements": w.QueueOne, "callback": returning} {
			first := map[string]int{"statements": 1, "callback": 2}[name]
			w.RequirePipeline(txidem.Processed, name, fn)
			for _, id := range []string{"m", "n"} {
				id += name
				require.Equal(t, first, wire.during(func() { w.RequirePipeline(txidem.Processed, id, fn) }), name)
				require.Equal(t, 2, wire.during(func() { w.RequirePipeline(txidem.Duplicate, id, fn) }), "%s, duplicate", name)
			}
		}
	})
}

// A batch takes the round trips of one delivery, however many messages it has, and one more when some are duplicates.
func TestRoundTripsOfABatch(t *testing.T) {
	t.Parallel()
	wire := &turns{}
	w := fixture.New(t, wire.through(t))
	messages := func(from, to int) []string { return fixture.Numbered("m%03d", to)[from:] }
	deliver := func(ids []string) func() { return func() { w.DeliverBatch(w.InsertAll, ids) } }
	deliver([]string{"warm"})()
	deliver([]string{"warm", "warm too"})()
	deliver([]string{"warm", "warm too"})()
	require.Equal(t, 3, wire.during(deliver(messages(0, 100))), "new messages")
	require.Equal(t, 2, wire.during(deliver(messages(0, 100))), "duplicates")
	require.Equal(t, 4, wire.during(deliver(messages(50, 150))), "some of each")
	require.Equal(t, 152, w.Count(`SELECT count(*) FROM biz`))
}

// A joined claim costs one round trip, and a duplicate in it two.
func TestRoundTripsOfAJoinedClaim(t *testing.T) {
	t.Parallel()
	wire := &turns{}
	w := fixture.New(t, wire.through(t))
	tx := w.Begin()
	requireClaim(w, txidem.Claimed, tx, "warm")
	requireAlreadyClaimed(t, w.Guard, tx, "warm")
	require.NoError(t, tx.Commit(t.Context()))
	tx = w.Begin()
	require.Equal(t, 1, wire.during(func() { requireClaim(w, txidem.Claimed, tx, "m") }))
	require.Equal(t, 2, wire.during(func() { requireClaim(w, txidem.Duplicate, tx, "warm") }))
	require.NoError(t, tx.Rollback(t.Context()))
}

// A duplicate writes nothing: no WAL and no transaction id. The statements are those of a delivery; the
// claim runs under EXPLAIN, since the cluster's own counters see the other tests too. It is the second duplicate that
// counts: the first reader of a page after a checkpoint may log a hint where data checksums are on.
func TestDuplicateWritesNothing(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequirePipeline(txidem.Duplicate, "m", w.QueueOne)
	tx := w.Begin()
	require.Equal(t, 0, walBytes(t, tx, recordSQL.Claim.One, "m", fixture.Consumer))
	require.Equal(t, 0, walBytes(t, tx, recordSQL.Claim.Many, []string{"m"}, fixture.Consumer))
	_, err := tx.Exec(t.Context(), recordSQL.Look.One, "m", fixture.Consumer)
	require.NoError(t, err)
	savepoint, err := tx.Begin(t.Context())
	require.NoError(t, err)
	_, err = savepoint.Exec(t.Context(), recordSQL.Claim.Pipeline, "m", fixture.Consumer, "5000ms", "5min")
	require.ErrorContains(t, err, sqlgen.NotClaimedText)
	require.NoError(t, savepoint.Rollback(t.Context()))
	var xid *string
	require.NoError(t, tx.QueryRow(t.Context(), `SELECT pg_current_xact_id_if_assigned()::text`).Scan(&xid))
	require.Nil(t, xid, "no transaction id")
	require.Positive(t, walBytes(t, tx, recordSQL.Claim.One, "fresh", fixture.Consumer), "the same look sees what a first claim writes")
	require.NoError(t, tx.Rollback(t.Context()))
}

// With a retention, and the times of messages known, a first claim and a live duplicate take the round trips that they take
// without, and a duplicate writes as little.
func TestRetentionCostsNothing(t *testing.T) {
	t.Parallel()
	fixture.InModes(t, fixture.WarmModes, func(t *testing.T, mode func(*pgxpool.Config)) {
		wire := &turns{}
		w := fixture.New(t, mode, wire.through(t), fixture.Expiring, fixture.MadeAt(time.Now()))
		for _, id := range []string{"warm", "m"} {
			process := wire.during(func() { w.RequireOutcome(txidem.Processed, id, w.OK) })
			again := wire.during(func() { w.RequireOutcome(txidem.Duplicate, id, w.OK) })
			pipeline := wire.during(func() { w.RequirePipeline(txidem.Processed, id+"p", w.QueueOne) })
			batch := wire.during(func() { w.DeliverBatch(w.InsertAll, []string{id + "a", id + "b"}) })
			if id != "warm" {
				require.Equal(t, []int{3, 2, 1, 3}, []int{process, again, pipeline, batch})
			}
		}
	})
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	expiring := sqlgen.New(sqlgen.Table{Layout: layout.Plain, Schema: sqlgen.DefaultSchema, Name: sqlgen.DefaultTable, Retention: fixture.Retention})
	tx := w.Begin()
	for range 2 { // the second time no hint is left to log
		_, err := tx.Exec(t.Context(), expiring.LookTimed.One, "m", fixture.Consumer, time.Now())
		require.NoError(t, err)
	}
	require.Zero(t, walBytes(t, tx, expiring.ClaimTimed.One, "m", fixture.Consumer, time.Now()))
	require.LessOrEqual(t, walBytes(t, tx, expiring.ClaimTimed.One, "n", fixture.Consumer, time.Now()),
		walBytes(t, tx, recordSQL.Claim.One, "o", fixture.Consumer)+walNoise)
	require.NoError(t, tx.Rollback(t.Context()))
}

// walNoise is what two records of the same size may differ by: the first of a transaction has a header of its own.
const walNoise = 64

// What a claim of a 36-character id by a 16-character consumer writes between checkpoints.
func TestClaimWAL(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	tx := w.Begin()
	for name, claim := range map[string]string{"Process": recordSQL.Claim.One, "Pipeline": recordSQL.Claim.Pipeline} {
		least := leastWAL(t, tx, claim)
		t.Logf("%s: %d WAL bytes", name, least)
		require.LessOrEqual(t, least, 340, name)
		require.Positive(t, least, name)
	}
	require.NoError(t, tx.Rollback(t.Context()))
}

// leastWAL claims new ids and returns the fewest bytes that one has written: the first change of a page after a checkpoint
// logs the page as well.
func leastWAL(t *testing.T, tx pgx.Tx, claim string, own ...any) int {
	t.Helper()
	least := math.MaxInt
	for range 20 {
		least = min(least, walBytes(t, tx, claim, fixture.UUID(), "0123456789abcdef", own...))
	}
	return least
}

// The columns for leases, fingerprints and results cost nothing where they are not used, and a SHA-256 little more than its
// own length.
func TestWALOfColumnsThatAreNotUsed(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	steps, err := migrations.SQL(&migrations.Config{Table: "before"})
	require.NoError(t, err)
	for _, step := range steps[:2] {
		w.Exec(step.Up, pgx.QueryExecModeSimpleProtocol)
	}
	tx := w.Begin()
	defer tx.Rollback(t.Context()) //nolint:errcheck // nothing of it is wanted
	before := leastWAL(t, tx, sqlgen.New(sqlgen.Table{Layout: layout.Plain, Schema: sqlgen.DefaultSchema, Name: "before"}).Claim.One)
	require.Equal(t, before, leastWAL(t, tx, recordSQL.Claim.One))
	printed := sqlgen.New(sqlgen.Table{Layout: layout.Plain, Schema: sqlgen.DefaultSchema, Name: sqlgen.DefaultTable, Fingerprints: true})
	sum := sha256.Sum256(nil)
	with := leastWAL(t, tx, printed.Claim.One, sum[:])
	t.Logf("a claim with a fingerprint: %d WAL bytes more", with-before)
	require.LessOrEqual(t, with, before+45)
}

var recordSQL = sqlgen.New(sqlgen.Table{Layout: layout.Plain, Schema: sqlgen.DefaultSchema, Name: sqlgen.DefaultTable})

// walBytes runs a claim under EXPLAIN and returns the WAL bytes that it wrote, full-page images included.
func walBytes(t *testing.T, tx pgx.Tx, claim string, ids any, consumer string, own ...any) int {
	t.Helper()
	return fixture.ExplainedWAL(t, tx, claim, append([]any{ids, consumer, "5000ms", "5min"}, own...)...).Bytes
}

package retention

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const oneDay = 24 * time.Hour

// keeping is the configuration of a replica that reads message times from ids.
func keeping(retention time.Duration) *txidem.Config {
	return &txidem.Config{Consumer: fixture.Consumer, Retention: retention, MessageTime: txidem.TimeOfUUIDv7}
}

// idAged returns a new id of a message that was created so long ago.
func idAged(age time.Duration) string {
	return uuidV7(time.Now().Add(-age), 0)[:24] + fixture.UUID()[24:]
}

// processedDaysAgo records a message that was created and processed three days ago.
func processedDaysAgo(w *fixture.World) string {
	w.T.Helper()
	id := idAged(3 * oneDay)
	w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now() - interval '72 hours')`, id, fixture.Consumer)
	return id
}

// sweepOne sweeps with a retention of one day, which must remove one record.
func sweepOne(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	result, err := fixture.NewGuard(t, pool, keeping(oneDay)).Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	require.Equal(t, txidem.SweepResult{Deleted: 1}, result)
}

func requireDelivery(t *testing.T, want txidem.Outcome, g *txidem.Guard, id string) {
	t.Helper()
	got, err := g.Process(t.Context(), id, fixture.InsertRow)
	require.NoError(t, err, id)
	require.Equal(t, want.String(), got.String(), id)
}

// withSeenSet returns the transactional entry points and the seen-set.
func withSeenSet() map[string]fixture.EntryPoint {
	all := maps.Clone(fixture.EntryPoints)
	all["Seen"] = func(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, id string) (txidem.Outcome, error) {
		if seen, err := g.Seen(ctx, id); err != nil || seen {
			return txidem.Duplicate, err
		}
		return txidem.Processed, g.Remember(ctx, id)
	}
	return all
}

// requireTooOld delivers through each entry point of a new guard, twice.
func requireTooOld(w *fixture.World, cfg *txidem.Config, id string) {
	w.T.Helper()
	for name, deliver := range withSeenSet() {
		g := fixture.NewGuard(w.T, w.Pool, cfg)
		for range 2 {
			_, err := deliver(w.T.Context(), g, w.Pool, id)
			require.ErrorIs(w.T, err, txidem.ErrTooOld, name)
		}
	}
}

func TestHorizonRejectsSweptMessage(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode)
		id, cfg := processedDaysAgo(w), keeping(30*oneDay)
		sweepOne(t, w.Pool)
		requireTooOld(w, cfg, id)
		_, _, err := fixture.NewGuard(t, w.Pool, cfg).Lease(t.Context(), id, time.Minute)
		require.ErrorIs(t, err, txidem.ErrTooOld)
		_, _, err = storeResult(t, fixture.NewGuard(t, w.Pool, cfg), id, "body", "result")
		require.ErrorIs(t, err, txidem.ErrTooOld)
		w.RequireEffects(0)

		for name, deliver := range withSeenSet() {
			g, newer := fixture.NewGuard(t, w.Pool, cfg), idAged(2*oneDay)
			for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
				got, err := deliver(t.Context(), g, w.Pool, newer)
				require.NoError(t, err, name)
				require.Equal(t, want, got, name)
			}
		}
	})
}

func TestHorizonWithUnlimitedRetention(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	id := processedDaysAgo(w)
	sweepOne(t, w.Pool)
	requireDelivery(t, txidem.Processed, fixture.NewGuard(t, w.Pool, keeping(0)), idAged(-oneDay))
	requireTooOld(w, keeping(0), id)
}

func TestHorizonScope(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	g, late := fixture.NewGuard(t, w.Pool, keeping(30*oneDay)), idAged(5*oneDay)
	requireDelivery(t, txidem.Processed, g, late)
	id := processedDaysAgo(w)
	sweepOne(t, w.Pool)

	ahead := idAged(3*oneDay - 4*time.Minute) // could be the swept one, from a producer whose clock is ahead
	results := g.ProcessBatch(t.Context(), []string{id, ahead, late, idAged(0), "no time"}, fixture.InsertRows)
	require.ErrorIs(t, results[0].Err, txidem.ErrTooOld)
	require.ErrorIs(t, results[1].Err, txidem.ErrTooOld)
	for i, want := range []txidem.Outcome{txidem.Duplicate, txidem.Processed, txidem.Processed} {
		require.Equal(t, want, results[2+i].Outcome)
	}

	w.Exec(`INSERT INTO txidem_messages (message_id, consumer, lease_until) VALUES ($1::text, $2::text, now() - interval '1 minute')`,
		ahead, fixture.Consumer)
	requireTooOld(w, keeping(30*oneDay), ahead)

	other, lenient := keeping(30*oneDay), keeping(30*oneDay)
	other.Consumer, lenient.RunTooOld = "email", true
	requireDelivery(t, txidem.Processed, fixture.NewGuard(t, w.Pool, other), id)
	requireDelivery(t, txidem.Processed, fixture.NewGuard(t, w.Pool, lenient), ahead)
	outcome, err := g.Replay(t.Context(), id, fixture.InsertRow)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)

	_, err = g.ForgetBetween(t.Context(), time.Now().Add(-time.Hour), time.Now().Add(time.Hour), fixture.QuickSweep)
	require.NoError(t, err)
	requireDelivery(t, txidem.Processed, g, idAged(oneDay))
}

// The claim reads the old horizon and waits for the sweep's DELETE. When that commits, the key is free.
func TestHorizonClaimWaitsForSweep(t *testing.T) {
	t.Parallel()
	fixture.ForEachEntryPoint(t, func(t *testing.T, deliver fixture.EntryPoint) {
		w := fixture.New(t, fixture.Conns(6))
		w.Exec(`CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0
			AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
			CREATE TRIGGER stall AFTER DELETE ON txidem_messages EXECUTE FUNCTION stall()`)
		id, g, gate := processedDaysAgo(w), fixture.NewGuard(t, w.Pool, keeping(30*oneDay)), w.Begin()
		_, err := gate.Exec(t.Context(), `SELECT pg_advisory_xact_lock(1)`)
		require.NoError(t, err)
		requireDelivery(t, txidem.Processed, g, idAged(oneDay))
		sweeping := sweepBeside(t.Context(), fixture.NewGuard(t, w.Pool, keeping(oneDay)), fixture.QuickSweep)
		w.WaitForLockWaiters(1)
		delivered := make(chan error, 1)
		go func() {
			_, err := deliver(t.Context(), g, w.Pool, id)
			delivered <- err
		}()
		w.WaitForLockWaiters(2)
		require.NoError(t, gate.Rollback(t.Context()))
		require.NoError(t, await.Receive(t, "the sweep", sweeping).err)
		if err = await.Receive(t, "the delivery", delivered); err != nil && txidem.Retryable(err) {
			require.ErrorIs(t, err, txidem.ErrInFlight)
			_, err = deliver(t.Context(), g, w.Pool, id)
		}
		require.ErrorIs(t, err, txidem.ErrTooOld)
		w.RequireEffects(1)
	})
}

func TestHorizonWithSnapshotFromBeforeSweep(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"repeatable read", "serializable"} {
		w := fixture.New(t, fixture.DefaultIsolation(level))
		id, g, tx := processedDaysAgo(w), fixture.NewGuard(t, w.Pool, keeping(30*oneDay)), w.Begin()
		require.NoError(t, fixture.InsertRow(t.Context(), tx))
		sweepOne(t, w.Pool)
		outcome, err := g.ClaimTx(t.Context(), tx, idAged(oneDay))
		require.NoError(t, err, level)
		require.Equal(t, txidem.Claimed, outcome)
		_, err = g.ClaimTx(t.Context(), tx, id)
		require.ErrorIs(t, err, txidem.ErrInFlight, level)
		require.NoError(t, tx.Rollback(t.Context()))
	}
}

// After Check, a backlog needs one statement per claim, and its serializable transactions do not conflict.
func TestHorizonCostOfBacklog(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.DefaultIsolation("serializable"))
	processedDaysAgo(w)
	sweepOne(t, w.Pool)
	noLookup := &beforeLook{do: func() { t.Error("a first delivery sent a second batch") }}
	g := fixture.NewGuard(t, w.DB.Pool(t, func(c *pgxpool.Config) { c.ConnConfig.Tracer = noLookup }), keeping(30*oneDay))
	require.NoError(t, g.Check(t.Context()))
	requireDelivery(t, txidem.Processed, g, idAged(oneDay))

	open := []pgx.Tx{w.Begin(), w.Begin()}
	for _, tx := range append(open, open...) {
		_, err := g.ClaimTx(t.Context(), tx, idAged(oneDay))
		require.NoError(t, err)
	}
	for _, tx := range open {
		require.NoError(t, tx.Commit(t.Context()))
	}
}

// A running guard works without the horizon, uses it as soon as it is available, and recovers when it is taken away.
func TestHorizonIsOptional(t *testing.T) {
	t.Parallel()
	const table = " txidem_messages_horizon "
	for name, sql := range map[string]struct{ take, give string }{
		"table":        {`ALTER TABLE` + table + `RENAME TO gone`, `ALTER TABLE gone RENAME TO` + table},
		"privilege":    {`REVOKE ALL ON` + table + `FROM PUBLIC`, `GRANT ALL ON` + table + `TO PUBLIC`},
		"row security": {`ALTER TABLE` + table + `ENABLE ROW LEVEL SECURITY`, `ALTER TABLE` + table + `DISABLE ROW LEVEL SECURITY`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			pool := w.DB.Pool(t, w.Role("app", `GRANT ALL ON txidem_messages, biz TO {role}`, `GRANT ALL ON`+table+`TO PUBLIC`, sql.take))
			g := fixture.NewGuard(t, pool, keeping(30*oneDay))
			require.NoError(t, g.Check(t.Context()))
			id := processedDaysAgo(w)
			sweepOne(t, pool)
			requireDelivery(t, txidem.Processed, g, id)

			w.Exec(sql.give)
			id = processedDaysAgo(w)
			sweepOne(t, pool)
			_, err := g.Process(t.Context(), id, fixture.InsertRow)
			require.ErrorIs(t, err, txidem.ErrTooOld)

			w.Exec(sql.take)
			_, err = g.Process(t.Context(), idAged(oneDay), fixture.InsertRow)
			require.NotEqual(t, txidem.Park, txidem.Settle(err, 1).Action)
			requireDelivery(t, txidem.Processed, g, idAged(oneDay))
		})
	}
}

func TestHorizonFollowsMove(t *testing.T) {
	t.Parallel()
	for _, swept := range []bool{true, false} {
		w := fixture.New(t)
		id, cfg := processedDaysAgo(w), newTable(w)
		mover := cfg
		if swept {
			sweepOne(t, w.Pool)
			requireTooOld(w, &cfg, id)
		} else {
			mover.Retention = oneDay // so Move skips the record
		}
		requireMove(w, mover, txidem.MoveResult{})
		cfg.Former = ""
		requireTooOld(w, &cfg, id)
		requireDelivery(t, txidem.Processed, fixture.NewGuard(t, w.Pool, &cfg), idAged(2*oneDay))
	}
}

func TestHorizonOfDroppedPartition(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	id, cfg := idAged(9*oneDay), newTable(w)
	cfg.Former = ""
	requireDelivery(t, txidem.Processed, fixture.NewGuard(t, w.Pool, &cfg), id)
	await.Until(t, "the partitions are dropped", func() bool {
		report, err := migrations.Maintain(t.Context(), w.Pool, &migrations.Config{Table: cfg.Table, PartitionBy: migrations.Day},
			migrations.MaintainOptions{Retention: map[string]time.Duration{fixture.Consumer: 7 * oneDay}})
		require.NoError(t, err)
		return len(report.Kept) == 0
	})
	requireTooOld(w, &cfg, id)
}

// The table has no consumer column, so a sweep under any name counts.
func TestHorizonOfBabelQueueTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, err := migrations.Apply(t.Context(), w.Pool, &migrations.Config{BabelQueue: true})
	require.NoError(t, err)
	id, cfg := idAged(3*oneDay), keeping(30*oneDay)
	record(w, id, 0, 3*oneDay, -2*oneDay)
	cfg.Layout = txidem.LayoutBabelQueue
	_, err = fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: "all", Layout: cfg.Layout}).Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	requireTooOld(w, cfg, id)
}

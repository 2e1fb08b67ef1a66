package docs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const (
	expiredAge = 2 * fixture.Retention
	poisonBody = "poison"
)

// feature is an entry of the tables in docs/layouts.md and docs/schema.md, with the settings that it needs.
type feature struct {
	use func(*trial, context.Context) error // returns nil only if the feature had its effect

	retention       time.Duration
	runTooOld       bool
	former          string
	messageAge      time.Duration
	partitionedOnly bool
}

var features = map[string]feature{
	"Wrap":                         {use: (*trial).wrap},
	"WrapPipeline":                 {use: (*trial).wrapPipeline},
	"WrapBatch":                    {use: (*trial).wrapBatch},
	"Process":                      {use: (*trial).process},
	"Pipeline":                     {use: (*trial).pipeline},
	"ProcessBatch":                 {use: (*trial).processBatch},
	"WithSavepoints":               {use: (*trial).savepoints},
	"Replay":                       {use: (*trial).replay},
	"RunSQL":                       {use: (*trial).runSQL},
	"ClaimTx":                      {use: (*trial).claimTx},
	"ClaimSQL":                     {use: (*trial).claimSQL},
	"ProcessResult":                {use: (*trial).processResult},
	"WithFingerprint":              {use: (*trial).withFingerprint},
	"Wrap with FingerprintOf":      {use: (*trial).fingerprintOf},
	"WrapLease":                    {use: (*trial).wrapLease},
	"Lease":                        {use: (*trial).lease},
	"WrapClaim":                    {use: (*trial).wrapClaim},
	"taking over an expired lease": {use: (*trial).takeOverLease},
	"WrapSeen":                     {use: (*trial).wrapSeen},
	"Seen":                         {use: (*trial).seen},
	"Remember":                     {use: (*trial).remember},
	"Forget":                       {use: (*trial).forget},
	"ForgetMany":                   {use: (*trial).forgetMany},
	"ForgetBetween":                {use: (*trial).forgetBetween},
	"Retention":                    {use: (*trial).replaceExpired, retention: fixture.Retention},
	"RunTooOld":                    {use: (*trial).runSQL, retention: fixture.Retention, runTooOld: true, messageAge: expiredAge},
	"Sweep":                        {use: (*trial).sweep, retention: fixture.Retention},
	"Sweep with a horizon":         {use: (*trial).advanceHorizon, retention: fixture.Retention},
	"Reading the horizon":          {use: (*trial).readHorizon, messageAge: expiredAge},
	"Former":                       {use: (*trial).useFormer, retention: fixture.Retention, former: "former"},
	"Move":                         {use: (*trial).move, retention: fixture.Retention, former: "former"},
	"Move with a horizon":          {use: (*trial).moveHorizon, retention: fixture.Retention, former: "former"},
	"Apply with nothing pending":   {use: (*trial).applyNothing},
	"Status":                       {use: (*trial).status},
	"Apply for a new table":        {use: (*trial).applyAll},
	"Maintain":                     {use: (*trial).maintain, partitionedOnly: true},
}

func (x *trial) wrap(ctx context.Context) error {
	h := txidem.Wrap(x.guard, fixture.Itself, func(context.Context, pgx.Tx, string) error { return x.handle() }, x.timeOf())
	return x.deduplicates(func() error { return h(ctx, messageID) })
}

func (x *trial) wrapPipeline(ctx context.Context) error {
	h := txidem.WrapPipeline(x.guard, fixture.Itself, func(ctx context.Context, b *pgx.Batch, _ string) error {
		return x.queue(ctx, b)
	}, x.timeOf())
	return x.deduplicates(func() error { return h(ctx, messageID) })
}

func (x *trial) wrapBatch(ctx context.Context) error {
	h := txidem.WrapBatch(x.guard, fixture.Itself, func(context.Context, pgx.Tx, []string) error { return x.handle() }, x.timeOf())
	return x.deduplicates(func() error { return h(ctx, []string{messageID})[0].Err })
}

func (x *trial) process(ctx context.Context) error {
	return x.deduplicates(func() error { return fixture.ErrorOf(x.guard.Process(ctx, messageID, x.handleTx, x.messageTime())) })
}

func (x *trial) pipeline(ctx context.Context) error {
	return x.deduplicates(func() error { return fixture.ErrorOf(x.guard.Pipeline(ctx, messageID, x.queue, x.messageTime())) })
}

func (x *trial) processBatch(ctx context.Context) error {
	h := func(context.Context, pgx.Tx, []int) error { return x.handle() }
	return x.deduplicates(func() error {
		return x.guard.ProcessBatch(ctx, []string{messageID}, h, txidem.WithMessageTimes([]time.Time{x.created}))[0].Err
	})
}

func (x *trial) savepoints(ctx context.Context) error {
	failSecond := func(_ context.Context, _ pgx.Tx, fresh []int) error {
		if slices.Contains(fresh, 1) {
			return fixture.ErrPoison
		}
		return x.handle()
	}
	times := txidem.WithMessageTimes([]time.Time{x.created, x.created})
	results := x.guard.ProcessBatch(ctx, []string{messageID, "poison"}, failSecond, times, txidem.WithSavepoints())
	if err := cmp.Or(results[0].Err, expectError(results[1].Err, fixture.ErrPoison)); err != nil {
		return err
	}
	return cmp.Or(expect("handler calls", x.calls, 1), x.expectRecords(1))
}

func (x *trial) replay(ctx context.Context) error {
	x.seed(recordTable, 0)
	outcome, err := x.guard.Replay(ctx, messageID, x.handleTx, x.messageTime())
	return cmp.Or(err, expect("outcome", outcome, txidem.Processed))
}

func (x *trial) runSQL(ctx context.Context) error {
	return x.deduplicates(func() error { return x.deliver(ctx) })
}

func (x *trial) claimTx(ctx context.Context) error {
	return x.deduplicates(func() error {
		return pgx.BeginFunc(ctx, x.pool, func(tx pgx.Tx) error {
			return x.handleClaimed(x.guard.ClaimTx(ctx, tx, messageID, x.messageTime()))
		})
	})
}

func (x *trial) claimSQL(ctx context.Context) error {
	return x.deduplicates(func() error {
		tx, err := x.sqlDB.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		return cmp.Or(x.handleClaimed(x.guard.ClaimSQL(ctx, tx, messageID, x.messageTime())), tx.Commit())
	})
}

func (x *trial) processResult(ctx context.Context) error {
	h := func(context.Context, pgx.Tx) (string, error) { return "receipt", x.handle() }
	return x.deduplicates(func() error {
		result, _, err := txidem.ProcessResult(ctx, x.guard, messageID, h, x.messageTime())
		return cmp.Or(err, expect("result", result, "receipt"))
	})
}

func (x *trial) withFingerprint(ctx context.Context) error {
	deliver := func(body string) error { return x.deliver(ctx, txidem.WithFingerprint([]byte(body))) }
	return cmp.Or(deliver("a"), expectError(deliver("b"), txidem.ErrFingerprintMismatch))
}

func (x *trial) fingerprintOf(ctx context.Context) error {
	h := txidem.Wrap(x.guard, sameID, func(context.Context, pgx.Tx, string) error { return x.handle() },
		x.timeOf(), txidem.FingerprintOf(func(body string) []byte { return []byte(body) }))
	return cmp.Or(h(ctx, "a"), expectError(h(ctx, "b"), txidem.ErrFingerprintMismatch))
}

func (x *trial) wrapLease(ctx context.Context) error {
	h := func(ctx context.Context, _ *txidem.Lease, body string) error { return x.handleBody(ctx, body) }
	return x.releasesAndCompletes(ctx, txidem.WrapLease(x.guard, time.Minute, sameID, h, x.timeOf()))
}

func (x *trial) lease(ctx context.Context) error {
	return x.releasesAndCompletes(ctx, func(ctx context.Context, body string) error {
		lease, outcome, err := x.guard.Lease(ctx, messageID, time.Minute, x.messageTime())
		if outcome != txidem.Claimed {
			return err
		}
		if err := x.handleBody(ctx, body); err != nil {
			return cmp.Or(lease.Release(ctx), err)
		}
		return cmp.Or(lease.Extend(ctx, time.Hour), lease.Complete(ctx))
	})
}

func (x *trial) wrapClaim(ctx context.Context) error {
	return x.releasesAndCompletes(ctx, txidem.WrapClaim(x.guard, sameID, x.handleBody))
}

func (x *trial) takeOverLease(ctx context.Context) error {
	x.seed(recordTable, 0)
	x.admin.Exec(`UPDATE inbox.records SET processed_at = NULL, lease_token = 1, lease_until = now() - interval '1 minute'`)
	return x.process(ctx)
}

func (x *trial) wrapSeen(ctx context.Context) error {
	h := txidem.WrapSeen(x.guard, fixture.Itself, x.handleBody)
	return x.deduplicates(func() error { return h(ctx, messageID) })
}

func (x *trial) seen(ctx context.Context) error {
	x.seed(recordTable, 0)
	seen, err := x.guard.Seen(ctx, messageID)
	return cmp.Or(err, expect("seen", seen, true))
}

func (x *trial) remember(ctx context.Context) error {
	return cmp.Or(x.guard.Remember(ctx, messageID), x.expectRecords(1))
}

func (x *trial) forget(ctx context.Context) error {
	x.seed(recordTable, 0)
	return cmp.Or(x.guard.Forget(ctx, messageID), x.expectRecords(0))
}

func (x *trial) forgetMany(ctx context.Context) error {
	x.seed(recordTable, 0)
	return cmp.Or(fixture.ErrorOf(x.guard.ForgetMany(ctx, []string{messageID, "unrecorded"})), x.expectRecords(0))
}

func (x *trial) forgetBetween(ctx context.Context) error {
	x.seed(recordTable, time.Minute)
	forget := func() error {
		return fixture.ErrorOf(x.guard.ForgetBetween(ctx, time.Now().Add(-time.Hour), time.Now(), fixture.QuickSweep))
	}
	return cmp.Or(expectError(x.whileLocked(ctx, forget), txidem.ErrInFlight), forget(), x.expectRecords(0))
}

func (x *trial) replaceExpired(ctx context.Context) error {
	x.seed(recordTable, expiredAge)
	return x.runSQL(ctx)
}

func (x *trial) sweep(ctx context.Context) error {
	x.seed(recordTable, expiredAge)
	sweep := func() error { return fixture.ErrorOf(x.guard.Sweep(ctx, fixture.QuickSweep)) }
	return cmp.Or(x.whileLocked(ctx, sweep), sweep(), x.expectRecords(0))
}

// whileLocked calls fn while another transaction locks the records. A sweep needs UPDATE only to skip such rows.
func (x *trial) whileLocked(ctx context.Context, fn func() error) error {
	return pgx.BeginFunc(ctx, x.admin.Pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT FROM inbox.records FOR UPDATE`); err != nil {
			return err
		}
		return fn()
	})
}

func (x *trial) advanceHorizon(ctx context.Context) error {
	return cmp.Or(x.sweep(ctx), x.expectHorizon())
}

func (x *trial) readHorizon(ctx context.Context) error {
	x.admin.Exec(`UPDATE inbox.records_horizon SET swept_until = now() - interval '1 minute'`)
	return expectError(x.deliver(ctx), txidem.ErrTooOld)
}

func (x *trial) useFormer(ctx context.Context) error {
	x.seed(formerTable, expiredAge)
	if err := x.runSQL(ctx); err != nil {
		return err
	}
	x.admin.Exec(`DELETE FROM ` + recordTable) // the former table's new record alone must make it a duplicate
	err := x.deliver(ctx)
	return cmp.Or(err, expect("handler calls", x.calls, 1))
}

func (x *trial) move(ctx context.Context) error {
	x.seed(formerTable, 0)
	copyOne := func() error {
		result, err := x.guard.Move(ctx, txidem.MoveOptions{Pause: time.Nanosecond})
		return cmp.Or(err, expect("result", result, txidem.MoveResult{Copied: 1}))
	}
	if err := copyOne(); err != nil {
		return err
	}
	x.admin.Exec(`UPDATE inbox.records SET processed_at = processed_at - interval '1 day'`) // outdated, so copied again
	return copyOne()
}

func (x *trial) moveHorizon(ctx context.Context) error {
	x.admin.Exec(`UPDATE inbox.former_horizon SET swept_until = now() - interval '1 day'`)
	return cmp.Or(x.move(ctx), x.expectHorizon())
}

func (x *trial) applyNothing(ctx context.Context) error {
	report, err := migrations.Apply(ctx, x.pool, x.table())
	return cmp.Or(err, expect("migrations applied", len(report.Applied), 0))
}

func (x *trial) status(ctx context.Context) error {
	state, err := migrations.Status(ctx, x.pool, x.table())
	return cmp.Or(err, expect("version", state.Current, state.Newest))
}

func (x *trial) applyAll(ctx context.Context) error {
	defer x.admin.Exec(`DROP TABLE IF EXISTS inbox.fresh, inbox.fresh_horizon, inbox.fresh_migrations`)
	table := x.table()
	table.Table = "fresh"
	report, err := migrations.Apply(ctx, x.pool, table)
	return cmp.Or(err, report.Skipped)
}

func (x *trial) maintain(ctx context.Context) error {
	options := maintenance
	partitions := x.admin.Count(`SELECT count(*) FROM pg_partition_tree('inbox.records') WHERE isleaf`)
	options.Ahead = time.Duration(partitions+1) * 31 * 24 * time.Hour // beyond the last one
	report, err := migrations.Maintain(ctx, x.pool, x.table(), options)
	return cmp.Or(err, expect("partitions created", len(report.Created) > 0, true))
}

// releasesAndCompletes expects a failed delivery to release its lease, and the next one to complete its own.
func (x *trial) releasesAndCompletes(ctx context.Context, h func(context.Context, string) error) error {
	if err := cmp.Or(expectError(h(ctx, poisonBody), fixture.ErrPoison), x.expectRecords(0)); err != nil {
		return err
	}
	return x.deduplicates(func() error { return h(ctx, "valid") })
}

func sameID(string) string { return messageID }

func (x *trial) handleTx(context.Context, pgx.Tx) error { return x.handle() }

func (x *trial) handleBody(_ context.Context, body string) error {
	if body == poisonBody {
		return fixture.ErrPoison
	}
	return x.handle()
}

func (x *trial) handleClaimed(outcome txidem.Outcome, err error) error {
	if outcome != txidem.Claimed {
		return err
	}
	return x.handle()
}

// queue counts executions of its statement, because a pipeline's handler is also called for a duplicate.
func (x *trial) queue(_ context.Context, b *pgx.Batch) error {
	b.Queue(`SELECT 1`).QueryRow(func(row pgx.Row) error {
		if err := row.Scan(nil); err != nil {
			return err
		}
		return x.handle()
	})
	return nil
}

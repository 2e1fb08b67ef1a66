package main

import (
	"context"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const (
	sweepName  = "Sweep"
	deleteName = "Single DELETE"

	retentionWorkers = 4
	retained         = time.Hour
	deleteWait       = 10 * time.Minute // a delivery that meets one large DELETE waits for its end
	expiredShare     = 0.1              // of the deliveries: redelivered so late that their records have expired
)

// remover removes the expired records of a table and says how many.
type remover func(ctx context.Context, l *lab, g *txidem.Guard, table string) (int64, error)

func bySweep(ctx context.Context, _ *lab, g *txidem.Guard, _ string) (int64, error) {
	result, err := g.Sweep(ctx, txidem.SweepOptions{})
	return result.Deleted, err
}

func byDelete(ctx context.Context, l *lab, _ *txidem.Guard, table string) (int64, error) {
	tag, err := l.own.Exec(ctx, `DELETE FROM `+table+`
WHERE consumer = $1 AND processed_at < now() - interval '65 minutes'`, consumer)
	return tag.RowsAffected(), err
}

// vacuumName is the part that removes nothing but room.
const vacuumName = "VACUUM"

// retention measures one part after the other.
func (l *lab) retention(ctx context.Context, p plan) (*results.Retention, error) {
	r := &results.Retention{Records: p.retention, Workers: retentionWorkers}
	for _, part := range []struct {
		name    string
		measure func() (results.Removal, error)
	}{
		{sweepName, func() (results.Removal, error) { return l.removal(ctx, p, bySweep) }},
		{deleteName, func() (results.Removal, error) { return l.removal(ctx, p, byDelete) }},
		{maintainName, func() (results.Removal, error) { return l.partitionRemoval(ctx, p) }},
		{moveName, func() (results.Removal, error) { return l.moving(ctx, p) }},
	} {
		if !p.has(part.name) {
			continue
		}
		removal, err := part.measure()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", part.name, err)
		}
		removal.How = part.name
		l.say("%s: deliveries' p99 %.2f ms before and %.2f ms during it, %d records in %.1f s",
			part.name, removal.Before.P99, removal.During.P99, removal.Deleted, removal.Seconds)
		r.Removals = append(r.Removals, removal)
	}
	var err error
	if p.has(vacuumName) {
		r.Vacuums, err = l.vacuums(ctx, p.retention)
	}
	return r, err
}

// removal fills a table, lets deliveries run for a while, and then removes beside them.
func (l *lab) removal(ctx context.Context, p plan, remove remover) (results.Removal, error) {
	const table = "bench_retention"
	drop := `DROP TABLE IF EXISTS ` + table + `, ` + table + `_migrations`
	defer l.exec(context.WithoutCancel(ctx), drop) //nolint:errcheck // the database goes too
	if err := l.fillExpired(ctx, table, p.retention); err != nil {
		return results.Removal{}, err
	}
	pool, err := l.pool(ctx, loopback, retentionWorkers+1, nil)
	if err != nil {
		return results.Removal{}, err
	}
	defer pool.Close()
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer: consumer, Table: table, Retention: retained, InFlightWait: deleteWait,
	})
	if err != nil {
		return results.Removal{}, err
	}
	c := &client{pool: pool, guard: guard}
	b := beside{lab: l, deliveries: single(results.Wrap, c.process)}
	if b.ids, err = l.sampleExpired(ctx, table, p.retention); err != nil {
		return results.Removal{}, err
	}
	removed, err := b.run(ctx, p.quiet, func(ctx context.Context) (int64, error) { return remove(ctx, l, guard, table) })
	if err != nil {
		return removed, err
	}
	err = l.vacuum(ctx, table, &removed)
	return removed, err
}

// vacuum makes the room of the removed records free, at the pace of autovacuum.
func (l *lab) vacuum(ctx context.Context, table string, r *results.Removal) error {
	before, err := l.walPosition(ctx)
	if err != nil {
		return err
	}
	conn, err := l.own.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	if _, err := conn.Exec(ctx, `SET vacuum_cost_delay = '2ms'`); err != nil {
		return err
	}
	start := time.Now()
	if _, err := conn.Exec(ctx, `VACUUM `+table); err != nil {
		return err
	}
	r.VacuumSeconds = time.Since(start).Seconds()
	after, err := l.walPosition(ctx)
	r.VacuumBytes = float64(after-before) / float64(r.Deleted)
	return err
}

// fillExpired makes a table whose older half has expired, as time leaves it: the records in the order in which they were
// made, and vacuumed.
func (l *lab) fillExpired(ctx context.Context, table string, records int) error {
	if _, err := migrations.Apply(ctx, l.own, &migrations.Config{Table: table}); err != nil {
		return err
	}
	if err := l.exec(ctx, `ALTER TABLE `+table+` SET (autovacuum_enabled = off)`); err != nil {
		return err
	}
	fill := `INSERT INTO ` + table + ` (message_id, consumer, processed_at)
SELECT gen_random_uuid()::text, $1::text, now() - CASE WHEN n <= $4::int / 2 THEN interval '2 hours' ELSE interval '0' END
FROM generate_series($2::int, $3::int) AS n ORDER BY 3, 1`
	for n := 1; n <= records; n += fillStep {
		last := min(n+fillStep-1, records)
		if err := l.exec(ctx, fill, consumer, n, last, records); err != nil {
			return fmt.Errorf("fill %s: %w", table, err)
		}
		l.say("%s: %d of %d records", table, last, records)
	}
	if err := l.exec(ctx, `VACUUM ANALYZE `+table); err != nil {
		return err
	}
	return l.exec(ctx, `CHECKPOINT`)
}

// sampleExpired returns ids of expired records, from all over the table.
func (l *lab) sampleExpired(ctx context.Context, table string, records int) (source, error) {
	s := source{duplicates: expiredShare}
	err := l.own.QueryRow(ctx, `SELECT array_agg(message_id) FROM `+table+` TABLESAMPLE BERNOULLI (least(100, 5e6 / $1::int))
WHERE processed_at < now() - interval '1 hour'`, records).Scan(&s.old)
	return s, err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// maintainName is expiry by the end of a partition.
const maintainName = "Partition drop"

// partitionRemoval fills a partition with as many expired records as the other tables have in all, and has Maintain drop it
// beside deliveries and one handler that stays in its transaction all the while.
func (l *lab) partitionRemoval(ctx context.Context, p plan) (results.Removal, error) {
	cfg := &migrations.Config{Table: "bench_days", PartitionBy: migrations.Day}
	if err := l.fillPartition(ctx, cfg, p.retention); err != nil {
		return results.Removal{}, err
	}
	pool, err := l.pool(ctx, loopback, retentionWorkers+2, nil)
	if err != nil {
		return results.Removal{}, err
	}
	defer pool.Close()
	today := time.Now()
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer: consumer, Table: cfg.Table, Layout: txidem.LayoutPartitioned, Retention: partitionRetained,
		MessageTime: func(string) (time.Time, bool) { return today, true },
	})
	if err != nil {
		return results.Removal{}, err
	}
	c := &client{pool: pool, guard: guard}
	b := beside{lab: l, deliveries: single(results.Wrap, c.process)}
	r, err := b.run(ctx, p.quiet, func(ctx context.Context) (int64, error) {
		return int64(p.retention), holding(ctx, guard, func() error { return l.dropExpired(ctx, cfg) })
	})
	return r, err
}

// partitionRetained leaves one partition to be dropped, that of two days ago.
const partitionRetained = 24 * time.Hour

// fillPartition makes the table, and records in its partition of two days ago, as time leaves them: vacuumed, on the
// disk, and not in the memory of the system, since nobody reads a partition before it expires.
func (l *lab) fillPartition(ctx context.Context, cfg *migrations.Config, records int) error {
	if _, err := migrations.Apply(ctx, l.own, cfg); err != nil {
		return err
	}
	if _, err := l.maintain(ctx, cfg, 2*partitionRetained); err != nil {
		return err
	}
	fill := `INSERT INTO ` + cfg.Table + ` (message_id, consumer, message_time, processed_at)
SELECT gen_random_uuid()::text, $1::text, now() - interval '2 days', now() - interval '2 days'
FROM generate_series($2::int, $3::int) ORDER BY 1`
	for n := 1; n <= records; n += fillStep {
		if err := l.exec(ctx, fill, consumer, n, min(n+fillStep-1, records)); err != nil {
			return fmt.Errorf("fill %s: %w", cfg.Table, err)
		}
	}
	for _, settle := range []string{`VACUUM ANALYZE ` + cfg.Table, `CHECKPOINT`} {
		if err := l.exec(ctx, settle); err != nil {
			return err
		}
	}
	return l.evict(ctx, cfg.Table)
}

// evict has the system forget the files of a table's partitions. Those of a server elsewhere it cannot reach, and says so.
func (l *lab) evict(ctx context.Context, table string) error {
	rows, err := l.own.Query(ctx, `SELECT current_setting('data_directory') || '/' || pg_relation_filepath(relid)
FROM (SELECT relid FROM pg_partition_tree($1::text::regclass)
  UNION ALL SELECT indexrelid FROM pg_partition_tree($1::text::regclass) JOIN pg_index ON indrelid = relid) AS part
WHERE pg_relation_filepath(relid) IS NOT NULL`, table)
	if err != nil {
		return err
	}
	paths, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	for _, path := range paths {
		segments, err := filepath.Glob(path + "*") // of 1 GB each, and the maps beside them
		if err == nil && len(segments) == 0 {
			err = fs.ErrNotExist
		}
		for _, file := range segments {
			err = errors.Join(err, evictFile(file))
		}
		if err != nil {
			l.say("cannot evict %s from the page cache, so dropping it takes longer: %v", table, err)
			return nil
		}
	}
	return nil
}

// dropExpired has Maintain drop the one partition that has expired.
func (l *lab) dropExpired(ctx context.Context, cfg *migrations.Config) error {
	report, err := l.maintain(ctx, cfg, partitionRetained)
	if err == nil && len(report.Dropped) != 1 {
		err = fmt.Errorf("expected exactly one dropped partition: %s", report)
	}
	return err
}

func (l *lab) maintain(
	ctx context.Context, cfg *migrations.Config, keep time.Duration,
) (migrations.MaintainReport, error) {
	report, err := migrations.Maintain(ctx, l.own, cfg, migrations.MaintainOptions{
		Retention: map[string]time.Duration{consumer: keep}, OnlyThese: true,
	})
	l.say("%s", report)
	return report, err
}

// holding runs fn while a handler is in its transaction.
func holding(ctx context.Context, g *txidem.Guard, fn func() error) error {
	_, err := g.Process(ctx, "held", func(ctx context.Context, tx pgx.Tx) error {
		if err := effect(ctx, tx, "held"); err != nil {
			return err
		}
		return fn()
	})
	return err
}

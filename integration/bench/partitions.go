package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// partitionsName is Process on a table with a partition for each day of a year.
const partitionsName = "Wrap, 365 partitions"

// A year of partitions: those of the past, today's, and those ahead.
const (
	partitionTable = "bench_partitions"
	partitionsPast = 350 * 24 * time.Hour
	partitionAhead = 14 * 24 * time.Hour
)

// inPartitions makes the table, if need be, and the contender that claims in it. All messages are of today, as nearly all are
// in life.
func (l *lab) inPartitions(ctx context.Context, pool *pgxpool.Pool) (contender, error) {
	cfg := &migrations.Config{Table: partitionTable, PartitionBy: migrations.Day}
	if _, err := migrations.Apply(ctx, l.own, cfg); err != nil {
		return contender{}, err
	}
	_, err := migrations.Maintain(ctx, l.own, cfg, migrations.MaintainOptions{
		Retention: map[string]time.Duration{consumer: partitionsPast}, Ahead: partitionAhead,
	})
	if err != nil {
		return contender{}, err
	}
	today := time.Now()
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer: consumer, Table: partitionTable, Layout: txidem.LayoutPartitioned, Retention: partitionsPast,
		MessageTime: func(string) (time.Time, bool) { return today, true },
	})
	c := &client{pool: pool, guard: guard}
	return single(partitionsName, c.process).against(results.Wrap, results.Partitioned), err
}

package check

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// partitionQuery returns the range that the partitions cover, whether it ends too soon, and whether it begins too late for the
// retention. It follows sqlgen.PlainDates.
const partitionQuery = `SELECT coalesce(min(p.low)::text, 'none'), coalesce(max(p.high)::text, 'none'),
  coalesce(max(p.high) < now() + interval '2 days', true), coalesce(min(p.low) > now() - make_interval(secs => $3::int8), false)
FROM (` + sqlgen.PartitionEdges + `
  FROM (SELECT pg_get_expr(c.relpartbound, c.oid) AS bounds
    FROM pg_catalog.pg_inherits AS i JOIN pg_catalog.pg_class AS c ON c.oid = i.inhrelid
    JOIN pg_catalog.pg_class AS t ON t.oid = i.inhparent JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace
    WHERE n.nspname = $1::text AND t.relname = $2::text) AS part) AS p`

func (c *checker) partitions(ctx context.Context) error {
	t := c.table
	if t.Layout.Expiry != layout.ByPartition || c.actual != t.Layout {
		return nil
	}
	if err := c.Run(ctx, sqlgen.PlainDates); err != nil {
		return err
	}
	var first, last string
	var endSoon, beginLate bool
	err := c.Row(ctx, partitionQuery, t.Schema, t.Name, sqlgen.Seconds(t.Retention)).Scan(&first, &last, &endSoon, &beginLate)
	c.reportIf(endSoon, "partitions", "the partitions of %s end in less than two days (upper bound: %s), and later messages will fail: "+
		"run migrations.RunMaintainer, or %s", t, last, MaintainCommand)
	c.reportIf(beginLate, "partitions", "the partitions of %s begin at %s and do not cover the whole Retention: earlier "+
		"messages are rejected, because they may have been processed: wait until the Retention is covered, or recreate the "+
		"table while it is empty", t, first)
	return err
}

const (
	citusQuery        = `SELECT to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL`
	distributionQuery = `SELECT column_to_column_name(logicalrelid, partkey) FROM pg_catalog.pg_dist_partition
WHERE logicalrelid = to_regclass($1::text) AND partkey IS NOT NULL`
)

// distribution checks that Citus and the layout agree.
func (c *checker) distribution(ctx context.Context) error {
	t := c.table
	var citus bool
	var column string
	err := c.Row(ctx, citusQuery).Scan(&citus)
	if err == nil && citus {
		err = c.Row(ctx, distributionQuery, t.Qualified()).Scan(&column)
	}
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	const name = "distribution"
	c.reportIf(column != "" && !t.Layout.Sharded, name, "%s is distributed by Citus, so waits for concurrent deliveries have "+
		"no timeout and leases fail: set Config.Layout to LayoutDistributed", t)
	c.reportIf(column == "" && t.Layout.Sharded, name, "%s is not distributed, and Config.Layout is %s: call "+
		"create_distributed_table('%s', 'message_id'), or set LayoutPlain", t, t.Layout.Name, strings.ReplaceAll(t.Qualified(), "'", "''"))
	c.reportIf(column != "" && column != "message_id", name,
		"%s is distributed by %s: distribute it by message_id, so that a claim goes to one worker", t, column)
	return nil
}

// former checks that claims can use the former table.
func (c *checker) former(ctx context.Context) error {
	t := c.table
	if t.Former == "" {
		return nil
	}
	shape, err := t.ShapeOf(ctx, c.Querier, t.Former)
	if err != nil {
		return err
	}
	c.reportIf(!shape.Exists, "former", "the Former table %q.%q does not exist, so every claim fails: correct or remove "+
		"Config.Former", t.Schema, t.Former)
	c.reportIf(shape.Exists && !shape.Fits(t.Layout.Replaces), "former", "the Former table %q.%q has the wrong columns, so every "+
		"claim fails: LayoutPartitioned takes over from a plain txidem table, and LayoutPlain from that of BabelQueue's Go or "+
		"PHP store", t.Schema, t.Former)
	return nil
}

// phpAdvice explains how to use a table if it belongs to BabelQueue's PHP store, and is empty otherwise.
func (c *checker) phpAdvice(ctx context.Context, name string) (string, error) {
	shape, err := c.table.ShapeOf(ctx, c.Querier, name)
	if err != nil || !shape.PHP {
		return "", err
	}
	return fmt.Sprintf("table %q.%q belongs to BabelQueue's PHP store, which no Layout reads: to keep its records, "+
		"use a txidem table with LayoutPlain, set Former to %[2]q, and call Move", c.table.Schema, name), nil
}

package migrations

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// partition is a partition of the table, or one that was and is still to be dropped.
type partition struct {
	schema, name string
	from, to     time.Time // zero for one that is detached
	attached     bool
	pending      bool // its detaching has begun and was interrupted
	marked       bool // Maintain has begun to drop it
}

// halfDone reports whether somebody has begun to detach the partition.
func (p partition) halfDone() bool { return !p.attached || p.pending }

func (p partition) quoted() string { return sqlgen.Qualify(p.schema, p.name) }

// dropMark is the comment of a partition that Maintain has begun to drop. Without it a detached table is somebody's archive.
const dropMark = "txidem: past its retention, to be dropped"

// nameSuffix follows the name of the table in the name of a partition: a "p" and the day it begins. With the longest name
// for a table that makes 62 bytes.
const nameSuffix = "_p20060102"

// newPartition describes the partition of the table that begins at start.
func (c Config) newPartition(start time.Time) partition {
	return partition{
		schema: c.Schema, name: c.Table + start.Format(nameSuffix),
		from: start, to: c.PartitionBy.next(start), attached: true,
	}
}

// table is what a look at the catalogue finds.
type table struct {
	now        time.Time // the server's
	exists     bool
	owner      string
	partitions []partition // in the order of time, after those that are detached
}

// The catalogue says the bounds of a partition as the session writes times, which is set here, until the end of the
// transaction, to what boundTime reads.
const inspectTable = `SELECT now(), set_config('TimeZone', 'UTC', true), set_config('DateStyle', 'ISO', true),
  coalesce(c.relkind::text, ''), coalesce(pg_catalog.pg_get_userbyid(c.relowner)::text, '')
FROM (VALUES ($1::text, $2::text)) AS given (schema, name)
LEFT JOIN pg_catalog.pg_namespace AS n ON n.nspname = given.schema
LEFT JOIN pg_catalog.pg_class AS c ON c.relnamespace = n.oid AND c.relname = given.name`

// The second part finds what was detached to be dropped, by a range of names, which an index has.
const listPartitions = `SELECT n.nspname::text, p.relname::text, true, i.inhdetachpending,
  pg_catalog.obj_description(p.oid, 'pg_class') IS NOT DISTINCT FROM $3::text,
  coalesce(pg_catalog.pg_get_expr(p.relpartbound, p.oid), '')
FROM pg_catalog.pg_inherits AS i
JOIN pg_catalog.pg_class AS p ON p.oid = i.inhrelid
JOIN pg_catalog.pg_namespace AS n ON n.oid = p.relnamespace
WHERE i.inhparent = (SELECT c.oid FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE n.nspname = $1::text AND c.relname = $2::text)
UNION ALL
SELECT n.nspname::text, p.relname::text, false, false, true, ''
FROM pg_catalog.pg_class AS p
JOIN pg_catalog.pg_namespace AS n ON n.oid = p.relnamespace
WHERE n.nspname = $1::text AND p.relname >= $2::text || '_p' AND p.relname < $2::text || '_q'
  AND p.relname = $2::text || '_p' || right(p.relname::text, 8) AND p.relkind = 'r' AND NOT p.relispartition
  AND pg_catalog.obj_description(p.oid, 'pg_class') = $3::text`

// inspect looks at the table and its partitions. It returns a *LayoutError when they are not as the Config says.
func (c Config) inspect(ctx context.Context, tx pgx.Tx) (table, error) {
	var t table
	var kind string
	err := tx.QueryRow(ctx, inspectTable, c.Schema, c.Table).Scan(&t.now, nil, nil, &kind, &t.owner)
	t.exists = kind != ""
	switch {
	case err != nil || !t.exists:
		return t, c.explain("inspecting the table", err)
	case kind != partitioned && c.partitioned():
		return t, c.misfit("no partitions", replacePlain)
	case kind == partitioned && !c.partitioned():
		return t, c.misfit("partitions", correctConfig)
	case kind != partitioned:
		return t, nil
	}
	t.partitions, err = c.partitions(ctx, tx)
	return t, c.explain("listing partitions", err)
}

// partitioned is the relkind of a table with partitions.
const partitioned = "p"

func (c Config) partitions(ctx context.Context, tx pgx.Tx) ([]partition, error) {
	rows, err := tx.Query(ctx, listPartitions, c.Schema, c.Table, dropMark)
	if err != nil {
		return nil, err
	}
	all, err := pgx.CollectRows(rows, c.scanPartition)
	all = slices.DeleteFunc(all, func(p partition) bool { return p.attached && p.to.IsZero() })
	slices.SortFunc(all, func(a, b partition) int { return a.from.Compare(b.from) })
	return all, err
}

// scanPartition leaves the bounds of one that was dropped during the look at zero.
func (c Config) scanPartition(row pgx.CollectableRow) (partition, error) {
	var p partition
	var bounds string
	err := row.Scan(&p.schema, &p.name, &p.attached, &p.pending, &p.marked, &bounds)
	if err != nil || bounds == "" {
		return p, err
	}
	p.from, p.to = parseBounds(bounds)
	if c.PartitionBy.fits(p.from, p.to) {
		return p, nil
	}
	for _, other := range []Interval{Day, Week, Month} {
		if other.fits(p.from, p.to) {
			return p, c.misfit(fmt.Sprintf("partitions by %s", other), correctConfig)
		}
	}
	return p, c.misfit(fmt.Sprintf("partition %q %s", p.name, bounds), "detach that partition")
}

var (
	bothBounds = regexp.MustCompile(`^FOR VALUES FROM \('([^']+)'\) TO \('([^']+)'\)$`)
	boundTime  = "2006-01-02 15:04:05-07"
)

// parseBounds reads the bounds of a partition as the catalogue writes them. What has others, such as the default partition,
// has zero ones, which fit no interval.
func parseBounds(text string) (from, to time.Time) {
	found := bothBounds.FindStringSubmatch(text)
	if found == nil {
		return from, to
	}
	from, fromErr := time.Parse(boundTime, found[1])
	to, toErr := time.Parse(boundTime, found[2])
	if fromErr != nil || toErr != nil {
		return time.Time{}, time.Time{}
	}
	return from.UTC(), to.UTC()
}

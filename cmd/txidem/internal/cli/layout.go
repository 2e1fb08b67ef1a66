package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// This file maps the flags and the catalog to a layout. The commands only use the layout's properties.

// schema holds the flags that make up a migrations.Config.
type schema struct {
	partitionBy string
	babelQueue  bool
	deadLetters bool
	lockTimeout time.Duration
}

// addMigrateFlags adds the flags that all migrate subcommands share.
func (s *schema) addMigrateFlags(c *cobra.Command) {
	flags := c.PersistentFlags()
	s.addPartitionBy(c, flags)
	flags.BoolVar(&s.babelQueue, "babelqueue", false, "use BabelQueue's table layout; also set --table")
	flags.BoolVar(&s.deadLetters, "dead-letters", false, "include migration 5, which creates the dead-letter table")
	addDuration(flags, &s.lockTimeout, "lock-timeout", migrations.DefaultLockTimeout, "how long to wait for locks")
}

// migrateFlags returns the flags that select a layout in txidem migrate, except for --partition-by.
func migrateFlags(l *layout.Layout) []string {
	if l == layout.BabelQueue {
		return []string{"--babelqueue"}
	}
	return nil
}

// addPartitionBy adds --partition-by to one of the flag sets of c.
func (s *schema) addPartitionBy(c *cobra.Command, flags *pflag.FlagSet) {
	flags.StringVar(&s.partitionBy, "partition-by", "", "partition `interval` of the table: day, week or month")
	complete(c, "partition-by", "day", "week", "month")
}

// intervals are the values of --partition-by.
var intervals = map[string]migrations.Interval{
	"": 0, "day": migrations.Day, "week": migrations.Week, "month": migrations.Month,
}

// migrations returns the table that the flags describe.
func (a *app) migrations() (*migrations.Config, error) {
	interval, known := intervals[a.partitionBy]
	if !known {
		return nil, usage("--partition-by must be day, week or month, not %q", a.partitionBy)
	}
	return &migrations.Config{
		Schema: a.schemaName, Table: a.table, PartitionBy: interval, BabelQueue: a.babelQueue, LockTimeout: a.lockTimeout,
		DeadLetters: a.deadLetters,
	}, nil
}

var errPHPTable = errors.New("belongs to BabelQueue's PHP store, which txidem can only import: see txidem import --help")

// checkAdoption keeps migrate --babelqueue, whose first step adopts any existing table, away from the PHP store's table.
func (a *app) checkAdoption(ctx context.Context, pool *pgxpool.Pool) error {
	if a.babelQueue {
		if _, err := a.config(ctx, pool); errors.Is(err, errPHPTable) {
			return err
		}
	}
	return nil
}

// config returns a Config with the table's schema, name and layout. It detects the layout from the catalog.
func (d *database) config(ctx context.Context, pool *pgxpool.Pool) (*txidem.Config, error) {
	var t catalogTable
	err := reading(ctx, pool, func(tx pgx.Tx) error { return t.read(ctx, tx, d.schemaName, d.table) })
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, d.noTable(pool)
	case err != nil:
		return nil, fmt.Errorf("detecting the table's layout: %w", err)
	case !t.hasRecordColumns:
		return nil, fail(Unknown, "table %q in schema %q is not a txidem record table: check --schema and --table",
			d.table, d.schemaName)
	case t.php:
		return nil, fail(Unknown, "table %q in schema %q %w", d.table, d.schemaName, errPHPTable)
	default:
		return &txidem.Config{Schema: d.schemaName, Table: d.table, Layout: t.layout()}, nil
	}
}

// formerConfig is config for the table of --former, which may also be the PHP store's. That one counts as a BabelQueue table.
func (d *database) formerConfig(ctx context.Context, pool *pgxpool.Pool, table string) (config *txidem.Config, php bool, err error) {
	former := *d
	former.table, former.isFormer = table, true
	config, err = former.config(ctx, pool)
	if errors.Is(err, errPHPTable) {
		return &txidem.Config{Schema: d.schemaName, Table: table, Layout: txidem.LayoutBabelQueue}, true, nil
	}
	return config, false, err
}

// catalogTable holds the facts that identify a table's layout.
type catalogTable struct{ partitioned, hasExpiresAt, hasRecordColumns, php, distributed bool }

func (t *catalogTable) layout() txidem.Layout {
	switch {
	case t.partitioned:
		return txidem.LayoutPartitioned
	case t.hasExpiresAt:
		return txidem.LayoutBabelQueue
	case t.distributed:
		return txidem.LayoutDistributed
	default:
		return txidem.LayoutPlain
	}
}

func (t *catalogTable) read(ctx context.Context, tx pgx.Tx, schema, table string) error {
	err := tx.QueryRow(ctx, layoutQuery, schema, table).Scan(&t.partitioned, &t.hasExpiresAt, &t.hasRecordColumns, &t.php)
	if err != nil {
		return err
	}
	var citus bool
	if err := tx.QueryRow(ctx, citusQuery).Scan(&citus); err != nil || !citus {
		return err
	}
	return tx.QueryRow(ctx, distributedQuery, schema, table).Scan(&t.distributed)
}

// layoutQuery returns the first four fields of a catalogTable, or no row if the table does not exist.
const layoutQuery = `SELECT c.relkind = 'p', column_names @> '{expires_at}',
  column_names @> '{message_id}' AND column_names && '{consumer,expires_at}',
  column_names @> '{message_id,state,expires_at}' AND NOT column_names @> '{created_at}'
FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
CROSS JOIN LATERAL (SELECT array_agg(a.attname::text) AS column_names FROM pg_catalog.pg_attribute AS a
  WHERE a.attrelid = c.oid AND NOT a.attisdropped) AS a
WHERE n.nspname = $1::text AND c.relname = $2::text AND c.relkind IN ('r', 'p')`

// citusQuery reports whether Citus is installed, and distributedQuery whether it distributes the table.
const (
	citusQuery       = `SELECT to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL`
	distributedQuery = `SELECT EXISTS (SELECT FROM pg_catalog.pg_dist_partition AS d JOIN pg_catalog.pg_class AS c
  ON c.oid = d.logicalrelid JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
WHERE n.nspname = $1::text AND c.relname = $2::text AND d.partkey IS NOT NULL)`
)

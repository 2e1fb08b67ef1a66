package txidem

import (
	"context"
	"fmt"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Layout is what a record table looks like.
type Layout int

const (
	// LayoutPlain is one table, from which [Guard.Sweep] removes expired records.
	LayoutPlain Layout = iota

	// LayoutPartitioned is a table that is partitioned by the time of the messages, where expiry is the end of a partition.
	// It is for volumes at which removing records one by one is too dear. The time is in the key: it has to be known of
	// every message, see [Config.MessageTime], and two messages with one id and different times are two.
	LayoutPartitioned

	// LayoutBabelQueue is the table that the Go consumers of BabelQueue fill, as it is: message_id, created_at,
	// expires_at, with the name babelqueue_idempotency unless [Config.Table] has another one. Their records are duplicates
	// here, and those made here are duplicates to them, until the expires_at that each record was given; so a fleet can
	// change to this package one instance at a time. The table has no consumer: it is for one role, and a second one whose
	// messages have the same ids needs a table of its own. It has the database's collation: after an upgrade of the
	// operating system's locales its index has to be built anew, which [Guard.Check] looks at. There are no leases,
	// fingerprints and results in it, which are refused with [ErrMisuse]. See [Config.Former] for the way to a table of this
	// package, which is also how to keep the records of BabelQueue's PHP store: its table is different.
	LayoutBabelQueue

	// LayoutDistributed is a table of [LayoutPlain] that Citus has distributed by message_id, for more records than one
	// server takes. Then a claim goes to the worker that has the record, and to no other. The handler may write any table of
	// that cluster. It needs version 3 of package migrations, and does not go with [Config.Former]. See docs/engines.md for
	// the setup, and for what is other there.
	LayoutDistributed
)

func (c Config) validateLayout() error {
	if c.Layout < LayoutPlain || c.Layout > LayoutDistributed {
		return refusal("Layout", fmt.Sprintf("is %d: it must be one of the constants", c.Layout))
	}
	switch {
	case c.Former == "":
		return nil
	case c.Layout == LayoutBabelQueue:
		return refusal("Former", "is for tables of txidem's own, which take over from others")
	case c.Layout == LayoutDistributed:
		return refusal("Former", "does not go with LayoutDistributed")
	case c.Former == c.Table:
		return refusal("Former", "is Table itself")
	case c.RunTooOld:
		return refusal("Former", "does not go with RunTooOld: set that when the move is over")
	default:
		return refusal("Former", textOf(sqlgen.CheckTable(c.Former)))
	}
}

func (g *Guard) partitioned() bool { return g.cfg.Layout == LayoutPartitioned }

// extended returns an error if the layout does not support a feature: "leases", "fingerprints" or "results".
func (g *Guard) extended(what string) error {
	switch {
	case g.cfg.Layout == LayoutBabelQueue:
		return handlertx.Setup("txidem: " + what + " have no room in LayoutBabelQueue: use a table of txidem's own")
	case g.cfg.Former != "" && what == "leases":
		return handlertx.Setup("txidem: " + what + " do not go with Config.Former: use them when the move is over")
	default:
		return nil
	}
}

// table is what the statements are rendered for.
func (c Config) table() sqlgen.Table {
	return sqlgen.Table{
		Schema: c.Schema, Name: c.Table, Former: c.Former, Retention: c.Retention, Recent: c.recent(),
		Layout: layout.Of(c.Layout),
	}
}

// partitionQuery returns from when to when there are partitions, and whether that ends too soon, or begins too late for the
// retention. It follows sqlgen.PlainDates.
const partitionQuery = `SELECT coalesce(min(p.low)::text, 'none'), coalesce(max(p.high)::text, 'none'),
  coalesce(max(p.high) < now() + interval '2 days', true), coalesce(min(p.low) > now() - make_interval(secs => $3::int8), false)
FROM (` + sqlgen.PartitionEdges + `
  FROM (SELECT pg_get_expr(c.relpartbound, c.oid) AS bounds
    FROM pg_catalog.pg_inherits AS i JOIN pg_catalog.pg_class AS c ON c.oid = i.inhrelid
    JOIN pg_catalog.pg_class AS t ON t.oid = i.inhparent JOIN pg_catalog.pg_namespace AS n ON n.oid = t.relnamespace
    WHERE n.nspname = $1::text AND t.relname = $2::text) AS part) AS p`

// checkPartitions looks whether messages will find their partitions.
func (g *Guard) checkPartitions(ctx context.Context, ask asker, found *findings) error {
	if !g.partitioned() {
		return nil
	}
	if err := ask.row(ctx, sqlgen.PlainDates, nil, scanNothing); err != nil {
		return err
	}
	args := []any{g.cfg.Schema, g.cfg.Table, sqlgen.Seconds(g.cfg.Retention)}
	return ask.row(ctx, partitionQuery, args, func(row scanner) error {
		var first, last string
		var soon, late bool
		err := row.Scan(&first, &last, &soon, &late)
		found.add(soon, "partitions", "the partitions of %s end in less than two days (%s), and messages fail from then "+
			"on: run migrations.RunMaintainer, or txidem maintain", g.tableName(), last)
		found.add(late, "partitions", "the partitions of %s begin at %s, which is less than the Retention ago: messages "+
			"from before that are refused, since they may have been processed before: wait until it is longer ago, or make the "+
			"table anew while it is empty", g.tableName(), first)
		return err
	})
}

package txidem

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

func (g *Guard) distributed() bool { return g.cfg.Layout == LayoutDistributed }

// bounds are the statements that bound the waits of what comes after them, where that goes to several servers.
func (g *Guard) bounds(wait any) []string {
	if !g.distributed() {
		return nil
	}
	return []string{sqlgen.Beside, sqlgen.Propagate, fmt.Sprintf(sqlgen.Bound, wait)}
}

// boundMany bounds the claims that are queued next. In the simple protocol a batch is one text, which Citus would pass on as
// a whole: there the client ends the wait.
func (g *Guard) boundMany(t *transaction, wait any) {
	bounds := g.bounds(wait)
	if bounds != nil && t.conn.Conn().Config().DefaultQueryExecMode == pgx.QueryExecModeSimpleProtocol {
		bounds = bounds[:1]
	}
	for _, sql := range bounds {
		t.first.batch.Queue(sql)
	}
}

// citusQuery reports whether there is Citus, whose catalogue distributionQuery reads.
const (
	citusQuery        = `SELECT to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL`
	distributionQuery = `SELECT column_to_column_name(logicalrelid, partkey) FROM pg_catalog.pg_dist_partition
WHERE logicalrelid = to_regclass($1::text) AND partkey IS NOT NULL`
)

// checkDistribution looks whether the table is spread over servers, and whether the Guard knows.
func (g *Guard) checkDistribution(ctx context.Context, ask asker, found *findings) error {
	var citus bool
	err := ask.row(ctx, citusQuery, nil, func(row scanner) error { return row.Scan(&citus) })
	column, table := "", sqlgen.Qualify(g.cfg.Schema, g.cfg.Table)
	if err == nil && citus {
		err = ask.row(ctx, distributionQuery, []any{table}, func(row scanner) error { return row.Scan(&column) })
	}
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	const kind = "distribution"
	name := g.tableName()
	found.add(column != "" && !g.distributed(), kind, "%s is distributed by Citus, where waits for copies in flight have no "+
		"bound and leases fail: set Config.Layout to LayoutDistributed", name)
	found.add(column == "" && g.distributed(), kind, "%s is not distributed, and Config.Layout is LayoutDistributed: call "+
		"create_distributed_table('%s', 'message_id'), or set LayoutPlain", name, strings.ReplaceAll(table, "'", "''"))
	found.add(column != "" && column != "message_id", kind, "%s is distributed by %s: it must be by message_id, so that a "+
		"claim goes to one server", name, column)
	return nil
}

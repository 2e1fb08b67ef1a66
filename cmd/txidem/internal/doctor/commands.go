package doctor

import (
	"cmp"
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/check"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Commands builds the txidem command lines that findings suggest.
type Commands struct {
	// Line returns a quoted command line for the examined table. partitionBy is empty for a table without partitions.
	Line func(partitionBy string, args ...string) string

	// Dead returns a quoted command line for a subcommand of txidem dead.
	Dead func(args ...string) string

	// MigrateFlags returns the additional flags that txidem migrate needs for a layout.
	MigrateFlags func(*layout.Layout) []string

	// Note ends the sentence that introduces a command.
	Note string

	// PartitionBy is the interval to suggest for a partitioned table that has no partitions yet. Default: week.
	PartitionBy string

	// KeepAll is a value for --retention with which maintain drops nothing.
	KeepAll string
}

// intervalQuery returns the value of --partition-by that fits the partitions of table $2 in schema $1, if it has any.
// It follows sqlgen.PlainDates.
const intervalQuery = `SELECT CASE WHEN max(high - low) IS NULL THEN '' WHEN max(high - low) <= interval '1 day' THEN 'day'
  WHEN max(high - low) <= interval '7 days' THEN 'week' ELSE 'month' END
FROM (` + sqlgen.PartitionEdges + `
  FROM (SELECT pg_get_expr(c.relpartbound, c.oid) AS bounds FROM pg_catalog.pg_inherits AS i
    JOIN pg_catalog.pg_class AS c ON c.oid = i.inhrelid JOIN pg_catalog.pg_class AS root ON root.oid = i.inhparent
    JOIN pg_catalog.pg_namespace AS n ON n.oid = root.relnamespace
    WHERE n.nspname = $1::text AND root.relname = $2::text) AS part) AS edges`

// partitionBy returns the table's interval, and whether the table has no partitions to read it from.
func (e *examination) partitionBy(ctx context.Context) (interval string, first bool, err error) {
	if e.layout.Expiry != layout.ByPartition {
		return "", false, nil
	}
	err = e.reading(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, sqlgen.PlainDates); err != nil {
			return err
		}
		return tx.QueryRow(ctx, intervalQuery, e.config.Schema, e.config.Table).Scan(&interval)
	})
	return cmp.Or(interval, e.Commands.PartitionBy, "week"), interval == "", err
}

// addMaintain adds a finding about missing partitions, with the complete command that creates them.
func (e *examination) addMaintain(ctx context.Context, f Finding) error {
	interval, first, err := e.partitionBy(ctx)
	f.Text = strings.ReplaceAll(f.Text, check.MaintainCommand, "the command below")
	text := ". Run the command as the table's owner" + e.Commands.Note +
		". It drops nothing, because one of its retentions is 0"
	args := []string{"maintain", "--retention", e.Commands.KeepAll}
	if first {
		text += ". The first run permanently sets the interval and the oldest partition"
		if assumed := e.assumptions(interval); len(assumed) > 0 {
			f.Assumed = strings.Join(assumed, " and ") + ". Correct the command, then remove --dry-run"
			args = append(args, "--dry-run")
		}
	}
	e.add(f, cure{text: text, commands: []string{e.Commands.Line(interval, args...)}})
	return err
}

// assumptions lists what the first run of maintain depends on and doctor was not told. The database records neither.
func (e *examination) assumptions(interval string) (assumed []string) {
	if e.Commands.PartitionBy == "" {
		assumed = append(assumed, "--partition-by "+interval+" (use the services' interval: day, week or month)")
	}
	if len(e.Retention) == 0 {
		assumed = append(assumed, "no message older than 14 days (add each consumer's --retention, such as ledger=365d)")
	}
	return assumed
}

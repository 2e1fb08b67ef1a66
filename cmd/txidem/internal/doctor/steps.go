package doctor

import (
	"context"
	"fmt"
	"strconv"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// missingQuery lists the columns that later migrations add to table $1 and that it lacks, and reports whether the tables $2
// and $3 exist.
const missingQuery = `SELECT coalesce(string_agg(w.name, ', '), ''),
  to_regclass($2::text) IS NOT NULL, to_regclass($3::text) IS NOT NULL
FROM unnest(ARRAY['lease_until', 'lease_token', 'fingerprint', 'result']) AS w (name)
WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
  WHERE a.attrelid = to_regclass($1::text) AND a.attname = w.name AND NOT a.attisdropped)`

// versionTable returns the quoted name of the table that lists the applied migrations.
func (e *examination) versionTable() string {
	return sqlgen.Qualify(e.config.Schema, sqlgen.VersionTable(e.config.Table))
}

// steps checks that all migrations were applied. It goes by what they create, because other tools leave no version here.
func (e *examination) steps(ctx context.Context) error {
	var columns string
	var horizon, versioned bool
	err := e.row(ctx, missingQuery, e.table(), e.horizonTable(), e.versionTable()).Scan(&columns, &horizon, &versioned)
	switch {
	case err != nil:
		return err
	case columns != "" && e.layout.Supports(layout.Leases):
		return e.addMigration(ctx, versioned, 1, fmt.Sprintf("table %s lacks the columns %s: messages are processed, but "+
			"leases, fingerprints and stored results fail", e.table(), columns))
	case !horizon && e.layout.Supports(layout.Horizon):
		return e.addMigration(ctx, versioned, 3, fmt.Sprintf("table %s does not exist: messages are processed, but %s",
			e.horizonTable(), withoutHorizon))
	default:
		return nil
	}
}

// addMigration adds a finding about the steps after a version. Without a version table, migrate up would try to create the
// record table again, so the command prints the SQL instead.
func (e *examination) addMigration(ctx context.Context, versioned bool, after int, problem string) error {
	text, args := ". Apply the pending migrations as the table's owner"+e.Commands.Note, []string{"migrate", "up"}
	if !versioned {
		text = ". Print the pending migrations and apply them with the tool that created the table. Set --first to the " +
			"next unused file number"
		args = []string{"migrate", "print", "--after", strconv.Itoa(after), "--first", strconv.Itoa(after + 1)}
	}
	args = append(args, e.Commands.MigrateFlags(e.layout)...)
	interval, _, err := e.partitionBy(ctx)
	e.advise("migrations", problem, cure{text: text, commands: []string{e.Commands.Line(interval, args...)}})
	return err
}

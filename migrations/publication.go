package migrations

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

var errPublished = errors.New("migrations: a publication would include the new table of step 4, which would stop replication " +
	"on subscribers that lack it: create the empty table on each subscriber and then on this server " +
	"(txidem migrate print --after 3), and migrate again")

// publishesQuery finds a publication that includes the version table without naming it, and so includes new tables too.
const publishesQuery = `SELECT to_regclass($1::text) IS NULL AND EXISTS (
  SELECT FROM pg_catalog.pg_publication AS p JOIN pg_catalog.pg_publication_tables AS t USING (pubname)
  WHERE t.schemaname = $2::text AND t.tablename = $3::text
    AND NOT EXISTS (SELECT FROM pg_catalog.pg_publication_rel WHERE prpubid = p.oid AND prrelid = to_regclass($4::text)))`

// upUnlessPublished is up, but an upgrade leaves out the optional steps if they would break logical replication. Services call
// Apply at startup, so nobody may expect a new table.
func (c Config) upUnlessPublished(ctx context.Context, tx pgx.Tx, current int, steps []Migration) (Report, error) {
	var published bool
	if current > 0 && current <= requiredVersion {
		horizon, versions := sqlgen.Qualify(c.Schema, sqlgen.HorizonTable(c.Table)), sqlgen.VersionTable(c.Table)
		err := tx.QueryRow(ctx, publishesQuery, horizon, c.Schema, versions, sqlgen.Qualify(c.Schema, versions)).Scan(&published)
		if err != nil {
			return unchanged(current), c.explain("reading the publications", err)
		}
	}
	switch {
	case !published:
		return c.up(ctx, tx, current, steps)
	case c.DeadLetters:
		return unchanged(current), &failure{doing: "DeadLetters requires step 4", cause: errPublished}
	}
	report, err := c.up(ctx, tx, current, steps[:requiredVersion])
	report.Skipped = errPublished
	return report, err
}

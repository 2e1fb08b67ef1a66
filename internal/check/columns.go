package check

import (
	"context"
	"fmt"
	"slices"

	"github.com/txidem/txidem-go/internal/dbconn"
)

const columnQuery = `SELECT w.name,
  coalesce(pg_catalog.format_type(a.atttypid, NULL), 'missing'),
  coalesce(a.attnotnull, false), coalesce(l.collname::text, '')
FROM unnest($3::text[]) AS w (name)
LEFT JOIN (SELECT a.* FROM pg_catalog.pg_attribute AS a
  JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE n.nspname = $1::text AND c.relname = $2::text AND NOT a.attisdropped) AS a ON a.attname = w.name
LEFT JOIN pg_catalog.pg_collation AS l ON l.oid = a.attcollation`

func (c *checker) columns(ctx context.Context) error {
	t := c.table
	return c.Each(ctx, columnQuery, []any{t.Schema, t.Name, slices.Concat(t.Layout.Key, t.Layout.Times)}, func(row dbconn.Row) error {
		var name, typ, collation string
		var notNull bool
		if err := row.Scan(&name, &typ, &notNull, &collation); err != nil {
			return err
		}
		c.column(name, typ, collation, notNull)
		return nil
	})
}

func (c *checker) column(name, typ, collation string, notNull bool) {
	column := fmt.Sprintf("column %s of %s", name, c.table)
	switch {
	case slices.Contains(c.table.Layout.Times, name), name == "message_time":
		c.reportIf(typ != "timestamp with time zone", "column", "%s is %s: it must be timestamptz", column, typ)
		c.reportIf(notNull && name == "processed_at", "column",
			"%s is NOT NULL: it must allow NULL, which marks a leased message", column)
		c.reportIf(notNull && name == "expires_at", "column",
			"%s is NOT NULL: it must allow NULL, which marks a record that never expires", column)
	case typ != "text":
		c.reportIf(true, "column", "%s is %s: it must be text", column, typ)
	default:
		c.reportIf(!notNull, "column", "%s allows NULL, which a unique index does not deduplicate: make it NOT NULL", column)
		c.reportIf(collation != "C" && c.table.Layout.BinaryCollation, "collation", `%s has collation %q: it must be "C", `+
			"because an update of the system's collations can corrupt the index and admit duplicates", column, collation)
	}
}

// collationQuery reports whether the collation of a key column has changed its version. "C" has none. PostgreSQL tracks the
// version of the database's default collation from 15 on, so that part is a string that is only run if the server supports it.
const collationQuery = `WITH used AS (SELECT a.attcollation AS oid FROM pg_catalog.pg_attribute AS a
  JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE n.nspname = $1::text AND c.relname = $2::text AND a.attname = ANY ($3::text[]) AND NOT a.attisdropped)
SELECT EXISTS (SELECT FROM pg_catalog.pg_collation AS l JOIN used USING (oid)
    WHERE l.collversion <> pg_collation_actual_version(l.oid))
  OR 'pg_catalog."default"'::regcollation IN (SELECT oid FROM used)
  AND CASE WHEN to_regprocedure('pg_catalog.pg_database_collation_actual_version(oid)') IS NULL THEN ''
    ELSE query_to_xml('SELECT FROM pg_catalog.pg_database WHERE datname = current_database()
      AND datcollversion <> pg_database_collation_actual_version(oid)', false, true, '')::text END LIKE '%row%'`

// collation matters for BabelQueue's table, and for tables that the migrations did not create.
func (c *checker) collation(ctx context.Context) error {
	var changed bool
	err := c.Row(ctx, collationQuery, c.table.Schema, c.table.Name, c.table.Layout.Key).Scan(&changed)
	c.reportIf(changed, "collation_version", "the collation of the key has changed since the index of %s was built, which can "+
		"admit duplicates: REINDEX it, and then refresh the version with ALTER DATABASE or ALTER COLLATION", c.table)
	return err
}

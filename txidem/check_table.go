package txidem

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

func (g *Guard) tableName() string { return fmt.Sprintf("table %q.%q", g.cfg.Schema, g.cfg.Table) }

// keyColumns are the columns of the key, in its order.
func (l Layout) keyColumns() []string {
	switch l {
	case LayoutPartitioned:
		return []string{"message_id", "consumer", "message_time"}
	case LayoutBabelQueue:
		return []string{"message_id"}
	default:
		return []string{"message_id", "consumer"}
	}
}

// timeColumns are the other columns that claims need.
func (l Layout) timeColumns() []string {
	if l == LayoutBabelQueue {
		return []string{"created_at", "expires_at"}
	}
	return []string{"processed_at"}
}

// isKey says of the index i whether it is the key: unique, on exactly the columns $3, in any order and in their own
// collations. Columns that it merely includes do not count.
const isKey = `(i.indisunique AND i.indimmediate AND i.indpred IS NULL AND i.indnkeyatts = cardinality($3::text[])
  AND (SELECT array_agg(a.attname::text ORDER BY a.attname::text COLLATE "C")
       FROM unnest((i.indkey::int2[])[0:i.indnkeyatts - 1], (i.indcollation::oid[])[0:i.indnkeyatts - 1]) AS k (num, coll)
       JOIN pg_catalog.pg_attribute AS a ON a.attrelid = i.indrelid AND a.attnum = k.num AND a.attcollation = k.coll
      ) = (SELECT array_agg(name ORDER BY name COLLATE "C") FROM unnest($3::text[]) AS name))`

// tableQuery returns no row when there is no such table.
const tableQuery = `SELECT c.relkind IN ('r', 'p'),
  NOT EXISTS (SELECT FROM pg_catalog.pg_class AS part
    WHERE (part.oid = c.oid OR part.oid IN (SELECT relid FROM pg_partition_tree(c.oid))) AND part.relpersistence <> 'p'),
  row_security_active(c.oid),
  EXISTS (SELECT FROM pg_catalog.pg_index AS i WHERE i.indrelid = c.oid AND i.indisvalid AND ` + isKey + `),
  has_schema_privilege(n.oid, 'USAGE'), has_table_privilege(c.oid, 'SELECT'),
  has_table_privilege(c.oid, 'INSERT'), has_table_privilege(c.oid, 'DELETE')
FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
WHERE n.nspname = $1::text AND c.relname = $2::text`

// tableFacts are the columns of tableQuery.
type tableFacts struct {
	isTable, logged, rowSecurity, key bool
	usage, read, insert, remove       bool // what the role may do
}

// checkTable reports whether there is a table.
func (g *Guard) checkTable(ctx context.Context, ask asker, found *findings) (there bool, err error) {
	var t tableFacts
	err = ask.row(ctx, tableQuery, []any{g.cfg.Schema, g.cfg.Table, g.cfg.Layout.keyColumns()}, func(row scanner) error {
		return row.Scan(&t.isTable, &t.logged, &t.rowSecurity, &t.key, &t.usage, &t.read, &t.insert, &t.remove)
	})
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return false, g.missingTable(ctx, ask, found)
	case err != nil:
		return false, err
	case !t.isTable:
		found.add(true, "table", "%q.%q is not a table: correct Schema and Table, or drop it and apply the migrations",
			g.cfg.Schema, g.cfg.Table)
		return false, nil
	}
	if advice, err := g.phpAdvice(ctx, ask, g.cfg.Table); err != nil || advice != "" {
		found.add(advice != "", "column", "%s", advice)
		return false, err
	}
	g.checkRecords(t, found)
	g.checkRights(t, found)
	if t.usage {
		err = g.detectHorizons(ctx, ask)
	}
	return true, err
}

func (g *Guard) missingTable(ctx context.Context, ask asker, found *findings) error {
	problem := fmt.Sprintf("%s does not exist: apply the migrations to schema %q, or correct Schema and Table", g.tableName(), g.cfg.Schema)
	advice, err := g.phpAdvice(ctx, ask, sqlgen.DefaultPHPTable)
	if advice != "" {
		problem += "; " + advice
	}
	*found = append(*found, &CheckError{Name: "table", kind: ErrNoTable, Problem: problem})
	return err
}

// checkRecords looks at what keeps records, and keeps them apart.
func (g *Guard) checkRecords(t tableFacts, found *findings) {
	name := g.tableName()
	found.add(!t.logged, "unlogged", "%s is unlogged or temporary, or has a partition that is: a crash empties it, and "+
		"every message could run again", name)
	found.add(t.rowSecurity, "row_security", "row security applies to this role on %s: a message whose record is hidden "+
		"runs again, or fails at every delivery", name)
	found.add(!t.key, "key", "%s has no valid unique index on exactly (%s) in their own collations: claims fail "+
		"without it, or Config.Layout is not the table's", name, strings.Join(g.cfg.Layout.keyColumns(), ", "))
}

// checkRights looks at what the role needs to process messages.
func (g *Guard) checkRights(t tableFacts, found *findings) {
	expire := g.cfg.Retention > 0 || g.cfg.Layout == LayoutBabelQueue
	var lacks []string
	for _, right := range []struct {
		there bool
		name  string
	}{
		{t.usage, "USAGE on its schema"},
		{t.read, "SELECT"},
		{t.insert, "INSERT"},
		{t.remove || !expire, "DELETE (for a message whose record has expired)"},
	} {
		if !right.there {
			lacks = append(lacks, right.name)
		}
	}
	found.add(len(lacks) > 0, "privileges", "on %s the role lacks %s: Process needs it: grant it",
		g.tableName(), strings.Join(lacks, ", "))
}

const columnQuery = `SELECT w.name,
  coalesce(pg_catalog.format_type(a.atttypid, NULL), 'missing'),
  coalesce(a.attnotnull, false), coalesce(l.collname::text, '')
FROM unnest($3::text[]) AS w (name)
LEFT JOIN (SELECT a.* FROM pg_catalog.pg_attribute AS a
  JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE n.nspname = $1::text AND c.relname = $2::text AND NOT a.attisdropped) AS a ON a.attname = w.name
LEFT JOIN pg_catalog.pg_collation AS l ON l.oid = a.attcollation`

func (g *Guard) checkColumns(ctx context.Context, ask asker, found *findings) error {
	columns := slices.Concat(g.cfg.Layout.keyColumns(), g.cfg.Layout.timeColumns())
	return ask.all(ctx, columnQuery, []any{g.cfg.Schema, g.cfg.Table, columns}, func(row scanner) error {
		var name, typ, collation string
		var notNull bool
		err := row.Scan(&name, &typ, &notNull, &collation)
		g.checkColumn(name, typ, collation, notNull, found)
		return err
	})
}

func (g *Guard) checkColumn(name, typ, collation string, notNull bool, found *findings) {
	column := fmt.Sprintf("column %s of %s", name, g.tableName())
	switch {
	case strings.HasSuffix(name, "_at"), name == "message_time":
		found.add(typ != "timestamp with time zone", "column", "%s is %s: it must be timestamptz", column, typ)
		found.add(notNull && name == "processed_at", "column", "%s is NOT NULL: it must allow NULL, which stands for a "+
			"message that somebody holds", column)
		found.add(notNull && name == "expires_at", "column", "%s is NOT NULL: it must allow NULL, which stands for a "+
			"record that is kept for ever", column)
	case typ != "text":
		found.add(true, "column", "%s is %s: it must be text", column, typ)
	default:
		found.add(!notNull, "column", "%s allows NULL, which no unique index keeps apart", column)
		found.add(collation != "C" && g.cfg.Layout != LayoutBabelQueue, "collation", `%s has collation %q: it must be "C", `+
			"since a changed system collation corrupts the index and lets duplicates in", column, collation)
	}
}

// collationQuery reports whether the order of a key column is another one than when its index was made: that of a collation,
// or of the database, whose version PostgreSQL keeps from 15 on, so that this question is a text. "C" has no version.
const collationQuery = `WITH used AS (SELECT a.attcollation AS oid FROM pg_catalog.pg_attribute AS a
  JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE n.nspname = $1::text AND c.relname = $2::text AND a.attname = ANY ($3::text[]) AND NOT a.attisdropped)
SELECT EXISTS (SELECT FROM pg_catalog.pg_collation AS l JOIN used USING (oid)
    WHERE l.collversion <> pg_collation_actual_version(l.oid))
  OR 'pg_catalog."default"'::regcollation IN (SELECT oid FROM used)
  AND CASE WHEN to_regprocedure('pg_catalog.pg_database_collation_actual_version(oid)') IS NULL THEN ''
    ELSE query_to_xml('SELECT FROM pg_catalog.pg_database WHERE datname = current_database()
      AND datcollversion <> pg_database_collation_actual_version(oid)', false, true, '')::text END LIKE '%row%'`

// checkCollation is for keys that are not in the order of "C": that of BabelQueue's table, and those of tables made by hand.
func (g *Guard) checkCollation(ctx context.Context, ask asker, found *findings) error {
	args := []any{g.cfg.Schema, g.cfg.Table, g.cfg.Layout.keyColumns()}
	return ask.row(ctx, collationQuery, args, func(row scanner) error {
		var changed bool
		err := row.Scan(&changed)
		found.add(changed, "collation_version", "the collation of the key has changed since the index of %s was made, "+
			"which can let duplicates in: REINDEX it, and then have ALTER DATABASE or ALTER COLLATION refresh the version",
			g.tableName())
		return err
	})
}

// hazardQuery lists what fires when a record of the table, or of one of its partitions, is made or removed: user triggers
// on the events $4 (bits of tgtype); rules; and whatever keeps rows unique beside the key, valid or not, since an index is
// heeded before it is valid. The copies that partitions have of the table's triggers and indexes are left out. The last
// column is the statement that drops it.
const hazardQuery = `WITH root AS (SELECT c.oid FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace WHERE n.nspname = $1::text AND c.relname = $2::text),
part AS (SELECT c.oid, n.nspname::text AS schema, c.relname::text AS name FROM root, pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE c.oid = root.oid OR c.oid IN (SELECT relid FROM pg_partition_tree(root.oid))),
firing (enabled) AS (SELECT unnest(CASE current_setting('session_replication_role')
  WHEN 'replica' THEN ARRAY['R', 'A']::"char"[] ELSE ARRAY['O', 'A']::"char"[] END))
SELECT 'trigger', t.tgname::text, schema, name, format('DROP TRIGGER %I ON %I.%I', t.tgname, schema, name)
FROM part JOIN pg_catalog.pg_trigger AS t ON t.tgrelid = part.oid
WHERE NOT t.tgisinternal AND t.tgparentid = 0 AND t.tgtype & $4::int2 <> 0 AND t.tgenabled IN (SELECT enabled FROM firing)
UNION ALL
SELECT 'rule', r.rulename::text, schema, name, format('DROP RULE %I ON %I.%I', r.rulename, schema, name)
FROM root JOIN part USING (oid) JOIN pg_catalog.pg_rewrite AS r ON r.ev_class = root.oid
WHERE r.ev_type <> '1' AND r.ev_enabled IN (SELECT enabled FROM firing)
UNION ALL
SELECT 'index', x.relname::text, schema, name, CASE WHEN c.conname IS NULL THEN format('DROP INDEX %I.%I', schema, x.relname)
  ELSE format('ALTER TABLE %I.%I DROP CONSTRAINT %I', schema, name, c.conname) END
FROM part JOIN pg_catalog.pg_index AS i ON i.indrelid = part.oid JOIN pg_catalog.pg_class AS x ON x.oid = i.indexrelid
LEFT JOIN pg_catalog.pg_constraint AS c ON c.conindid = x.oid AND c.conrelid = part.oid AND c.contype IN ('p', 'u', 'x')
WHERE (i.indisunique OR i.indisexclusion) AND i.indisready AND NOT x.relispartition AND NOT coalesce(` + isKey + `, false)
ORDER BY 1, 3, 4, 2`

// hazards are what can go wrong with what hazardQuery lists.
var hazards = map[string]string{
	"trigger": "which fires when a record is made or removed: it can change the record, keep it out or fail the message",
	"rule":    "and a claim fails on one for INSERT or UPDATE, and one for DELETE changes what Forget removes",
	"index": "which keeps rows unique by something else than the key: a new message whose record meets another one there " +
		"fails at every delivery",
}

func (g *Guard) checkHazards(ctx context.Context, ask asker, found *findings) error {
	const insertOrDelete = 4 | 8
	args := []any{g.cfg.Schema, g.cfg.Table, g.cfg.Layout.keyColumns(), insertOrDelete}
	return ask.all(ctx, hazardQuery, args, func(row scanner) error {
		var kind, name, schema, table, drop string
		err := row.Scan(&kind, &name, &schema, &table, &drop)
		found.add(true, kind, "table %q.%q has the %s %q, %s: drop it by %s", schema, table, kind, name, hazards[kind], drop)
		return err
	})
}

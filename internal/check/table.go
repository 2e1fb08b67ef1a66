package check

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/layout"
)

// tableQuery returns no row if the table does not exist.
const tableQuery = `SELECT c.relkind IN ('r', 'p'),
  NOT EXISTS (SELECT FROM pg_catalog.pg_class AS part
    WHERE (part.oid = c.oid OR part.oid IN (SELECT relid FROM pg_partition_tree(c.oid))) AND part.relpersistence <> 'p'),
  row_security_active(c.oid),
  EXISTS (SELECT FROM pg_catalog.pg_index AS i WHERE i.indrelid = c.oid AND i.indisvalid AND ` + isKey + `),
  has_schema_privilege(n.oid, 'USAGE'), has_table_privilege(c.oid, 'SELECT'),
  has_table_privilege(c.oid, 'INSERT'), has_table_privilege(c.oid, 'DELETE')
FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
WHERE n.nspname = $1::text AND c.relname = $2::text`

type privileges struct{ usage, read, insert, delete bool }

// definition checks the table itself, its key and the role's privileges.
func (c *checker) definition(ctx context.Context) error {
	t := c.table
	var isTable, logged, rowSecurity, hasKey bool
	var has privileges
	err := c.Row(ctx, tableQuery, t.Schema, t.Name, t.Layout.Key).
		Scan(&isTable, &logged, &rowSecurity, &hasKey, &has.usage, &has.read, &has.insert, &has.delete)
	if errors.Is(err, pgx.ErrNoRows) {
		return c.missingTable(ctx)
	}
	if err != nil || !isTable {
		c.reportIf(err == nil, "table", "%q.%q is not a table: correct Schema and Table, or drop it and apply the migrations",
			t.Schema, t.Name)
		return err
	}
	if advice, err := c.phpAdvice(ctx, t.Name); err != nil || advice != "" {
		c.reportIf(advice != "", "column", "%s", advice)
		c.stopped = true
		return err
	}
	c.reportIf(!logged, "unlogged", "%s is unlogged or temporary, or has a partition that is: a crash empties it, and "+
		"every message could run again: make it a logged table", t)
	c.reportIf(rowSecurity, "row_security", "row security applies to this role on %s: a message whose record is hidden "+
		"runs again, or fails on every delivery: disable it for this table", t)
	if !hasKey {
		if err := c.missingKey(ctx); err != nil {
			return err
		}
	}
	c.privileges(has)
	if !has.usage {
		return nil
	}
	return t.DetectHorizons(ctx, c.Querier)
}

func (c *checker) missingTable(ctx context.Context) error {
	problem := fmt.Sprintf("%s does not exist: apply the migrations to schema %q with the same table name and layout, "+
		"or correct Schema, Table and Layout", c.table, c.table.Schema)
	advice, err := c.phpAdvice(ctx, layout.DefaultPHPTable)
	if advice != "" {
		problem += "; " + advice
	}
	c.report(Finding{Name: "table", Problem: problem, Kind: fault.ErrNoTable})
	return err
}

func (c *checker) privileges(has privileges) {
	var missing []string
	for _, p := range []struct {
		ok   bool
		name string
	}{
		{has.usage, "USAGE on its schema"},
		{has.read, "SELECT"},
		{has.insert, "INSERT"},
		{has.delete || !c.table.Expires(), "DELETE (for a message whose record has expired)"},
	} {
		if !p.ok {
			missing = append(missing, p.name)
		}
	}
	c.reportIf(len(missing) > 0, "privileges", "on %s the role lacks %s: deliveries can fail until that is granted",
		c.table, strings.Join(missing, ", "))
}

// hazardQuery lists what can interfere with inserting or deleting a record, on the table or a partition: user triggers on the
// events $4 (bits of tgtype), rules, and unique indexes other than the key. An index is enforced before it is valid, so invalid
// ones count. Triggers and indexes that a partition inherits are omitted. The last column is the statement that drops the object.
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

var hazardEffects = map[string]string{
	"trigger": "which fires when a record is inserted or deleted, and can change it, suppress it or fail the message",
	"rule":    "which makes claims fail if it is on INSERT or UPDATE, and changes what Forget removes if it is on DELETE",
	"index":   "which enforces uniqueness on something other than the key, so a new message can fail on every delivery",
}

func (c *checker) hazards(ctx context.Context) error {
	const insertOrDelete = 4 | 8
	args := []any{c.table.Schema, c.table.Name, c.actual.Key, insertOrDelete}
	return c.Each(ctx, hazardQuery, args, func(row dbconn.Row) error {
		var kind, name, schema, table, drop string
		err := row.Scan(&kind, &name, &schema, &table, &drop)
		problem := fmt.Sprintf("table %q.%q has the %s %q, %s", schema, table, kind, name, hazardEffects[kind])
		problem = strings.ReplaceAll(problem, DropWith, `\x3a`+DropWith[1:]) // so that no name passes for the statement
		c.reportIf(err == nil, kind, "%s", problem+DropWith+drop)
		return err
	})
}

package migrations

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Revocation describes the privileges that [Maintain] revoked from one grantee on one partition.
type Revocation struct {
	Partition  string   // without its schema
	Grantee    string   // a role, or PUBLIC
	Privileges []string // such as SELECT
}

// excessGrants returns a Revocation and its statement for privileges on partitions that the grantee lacks on the parent, or has
// only under row security. A statement that names a partition bypasses the parent's privileges and policies. Other privileges
// stay, because pg_dump reads partitions directly. Grantee 0 is PUBLIC.
const excessGrants = `SELECT p.relname::text, coalesce(r.rolname::text, 'PUBLIC'),
  array_agg(acl.privilege_type ORDER BY acl.privilege_type),
  format('REVOKE %s ON %s FROM %s CASCADE;',
    string_agg(acl.privilege_type, ', '), p.oid::regclass, coalesce(quote_ident(r.rolname), 'PUBLIC'))
FROM pg_catalog.pg_class AS t
JOIN pg_catalog.pg_inherits AS i ON i.inhparent = t.oid
JOIN pg_catalog.pg_class AS p ON p.oid = i.inhrelid
CROSS JOIN pg_catalog.aclexplode(p.relacl) AS acl
LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = acl.grantee
WHERE t.oid = $1::text::regclass AND pg_catalog.pg_has_role(p.relowner, 'USAGE')
  AND acl.grantor = p.relowner AND acl.grantee NOT IN (p.relowner, t.relowner)
  AND (t.relrowsecurity AND r.rolbypassrls IS NOT TRUE
    OR NOT pg_catalog.has_table_privilege(coalesce(r.rolname, 'public'), t.oid, acl.privilege_type))
GROUP BY p.oid, p.relname, r.rolname ORDER BY 1, 2`

// restrict makes every partition no more accessible than its parent. REVOKE takes no lock that a claim waits for.
func (m *maintainer) restrict(ctx context.Context, tx pgx.Tx) ([]Revocation, error) {
	var statements strings.Builder
	rows, _ := tx.Query(ctx, excessGrants, sqlgen.Qualify(m.Schema, m.Table)) // CollectRows returns the error
	revoked, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (r Revocation, err error) {
		var statement string
		err = row.Scan(&r.Partition, &r.Grantee, &r.Privileges, &statement)
		statements.WriteString(statement)
		return r, err
	})
	if err == nil && len(revoked) > 0 && !m.o.DryRun {
		_, err = tx.Exec(ctx, statements.String())
	}
	return revoked, m.explain("revoking privileges on partitions", err)
}

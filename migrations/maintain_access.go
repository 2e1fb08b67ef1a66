package migrations

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// excessGrants returns the REVOKE statements for privileges on partitions that the grantee lacks on the parent, or has only
// under row security. A statement that names a partition bypasses the parent's privileges and policies. Other privileges stay,
// because pg_dump reads partitions directly. Grantee 0 is PUBLIC.
const excessGrants = `SELECT coalesce(string_agg(format('REVOKE %s ON %s FROM %s CASCADE',
  acl.privilege_type, p.oid::regclass, coalesce(quote_ident(r.rolname), 'PUBLIC')), '; '), '')
FROM pg_catalog.pg_class AS t
JOIN pg_catalog.pg_inherits AS i ON i.inhparent = t.oid
JOIN pg_catalog.pg_class AS p ON p.oid = i.inhrelid
CROSS JOIN pg_catalog.aclexplode(p.relacl) AS acl
LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = acl.grantee
WHERE t.oid = $1::text::regclass AND pg_catalog.pg_has_role(p.relowner, 'USAGE')
  AND acl.grantor = p.relowner AND acl.grantee NOT IN (p.relowner, t.relowner)
  AND (t.relrowsecurity AND r.rolbypassrls IS NOT TRUE
    OR NOT pg_catalog.has_table_privilege(coalesce(r.rolname, 'public'), t.oid, acl.privilege_type))`

// restrict makes every partition no more accessible than its parent. REVOKE takes no lock that a claim waits for.
func (m *maintainer) restrict(ctx context.Context, tx pgx.Tx) error {
	var revokes string
	err := tx.QueryRow(ctx, excessGrants, sqlgen.Qualify(m.Schema, m.Table)).Scan(&revokes)
	if err == nil && revokes != "" {
		_, err = tx.Exec(ctx, revokes)
	}
	return m.explain("revoking privileges on partitions", err)
}

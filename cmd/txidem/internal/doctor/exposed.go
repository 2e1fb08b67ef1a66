package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// anonymousRoles are the roles under which Supabase, Neon and PostgREST run the requests of web clients.
var anonymousRoles = []string{"anon", "anonymous", "authenticated", "web_anon"}

// exposedQuery lists, by grantee, which of the tables $1 and their partitions are open to PUBLIC or one of the roles $2, and
// which partitions allow what their parent does not. PostgreSQL checks neither the parent's privileges nor its row security
// when a statement names a partition.
const exposedQuery = `WITH root AS (
  SELECT c.oid, c.relrowsecurity FROM unnest($1::text[]) AS name JOIN pg_catalog.pg_class AS c ON c.oid = to_regclass(name)
), open AS (
  SELECT DISTINCT coalesce(quote_ident(r.rolname), 'PUBLIC') AS grantee, format('%I.%I', n.nspname, c.relname) AS name,
    c.oid = root.oid AS is_root
  FROM root JOIN pg_catalog.pg_class AS c
    ON c.oid = ANY (root.oid || ARRAY(SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = root.oid))
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  CROSS JOIN LATERAL (SELECT c.relacl UNION ALL
    SELECT attacl FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) AS acl (items)
  CROSS JOIN LATERAL aclexplode(acl.items) AS a
  LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = a.grantee
  WHERE a.grantee <> c.relowner AND r.rolname IS DISTINCT FROM current_user
    AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE', 'TRUNCATE')
    AND (a.grantee = 0 OR has_schema_privilege(r.oid, n.oid, 'USAGE'))
    AND (NOT c.relrowsecurity OR r.rolbypassrls OR EXISTS (SELECT FROM pg_catalog.pg_policy AS p
      WHERE p.polrelid = c.oid AND p.polpermissive AND p.polroles && ARRAY[0::oid, a.grantee]))
    AND (a.grantee = 0 OR r.rolname = ANY ($2::text[]) OR c.oid <> root.oid
      AND (NOT has_table_privilege(r.oid, root.oid, a.privilege_type)
        OR root.relrowsecurity AND NOT c.relrowsecurity AND NOT r.rolbypassrls))
)
SELECT grantee, array_agg(name ORDER BY name), array_agg(name ORDER BY name) FILTER (WHERE is_root), quote_ident(current_user)
FROM open GROUP BY 1 ORDER BY 1`

// exposure is a row of exposedQuery. The names are quoted.
type exposure struct {
	Grantee string
	Tables  []string
	Roots   []string // those that are not partitions
	Service string   // the examining role
}

// exposed reports tables that roles other than the services' can reach. It is advice, because the catalog does not say
// whether an untrusted client can connect.
func (e *examination) exposed(ctx context.Context) error {
	own := []string{e.table(), e.horizonTable(), e.versionTable()}
	all, err := rows(ctx, e, pgx.RowToStructByPos[exposure], exposedQuery, own, anonymousRoles)
	for _, x := range all {
		tables := x.Tables[0]
		if more := len(x.Tables) - 1; more > 0 {
			tables += fmt.Sprintf(" (and %d more)", more)
		}
		e.add(Finding{Severity: Advice, Name: "exposed", about: x.Grantee, Text: fmt.Sprintf("table %s is exposed to %s: write "+
			"access can cause messages or migrations to be skipped or run twice, and read access reveals stored results. "+
			"Revoke the privileges, unless a service needs them", tables, x.Grantee)}, x.revoke())
	}
	return err
}

func (x exposure) revoke() cure {
	var statements []string
	if x.Grantee == "PUBLIC" && len(x.Roots) > 0 { // the service may have its privileges only through PUBLIC
		statements = append(statements, fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %s;",
			strings.Join(x.Roots, ", "), x.Service))
	}
	return typing(append(statements, fmt.Sprintf("REVOKE ALL ON %s FROM %s CASCADE;", strings.Join(x.Tables, ", "), x.Grantee))...)
}

package schema

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/migrations"
)

// openTo counts the partitions on which a role made by Role has any of the privileges.
func (p partitions) openTo(role, privileges string) int {
	p.T.Helper()
	return p.Count(`SELECT count(*) FROM pg_inherits WHERE inhparent = 'messages'::regclass
		AND has_table_privilege($1::name, inhrelid, $2::text)`, p.DB.Name()+"_"+role, privileges)
}

func TestPartitionsAreNoMoreOpenThanTheirParent(t *testing.T) {
	t.Parallel()
	const anon, writes = `An"on`, "INSERT, UPDATE, DELETE, TRUNCATE"
	p := newPartitions(t, migrations.Week)
	p.Role(anon, `ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO {role} WITH GRANT OPTION`)
	p.Role("backup", `ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role}`, `GRANT SELECT ON messages TO {role}`,
		`ALTER ROLE {role} BYPASSRLS`)
	all := len(p.maintain(day).Created)
	require.Zero(t, p.openTo(anon, "SELECT, "+writes), "default privileges")
	require.Zero(t, p.openTo("backup", writes))

	for _, lockDown := range []string{`REVOKE ALL ON messages FROM PUBLIC`, `ALTER TABLE messages ENABLE ROW LEVEL SECURITY`} {
		p.Exec(`GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC`)
		p.maintain(day)
		p.Exec(lockDown)
		would, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, migrations.MaintainOptions{DryRun: true})
		require.NoError(t, err)
		require.Equal(t, all, p.openTo(anon, writes), "an open parent and a dry run revoke nothing")

		handler := p.Begin() // an open claim does not block the revocation
		require.NoError(t, p.claim(handler, lockDown, "ledger", 0))
		did := p.maintain(day)
		require.Equal(t, would.Revoked, did.Revoked)
		require.Contains(t, did.String(), "grants revoked")
		require.NoError(t, handler.Commit(t.Context()))
		require.Zero(t, p.openTo(anon, "SELECT, "+writes), lockDown)
		require.Equal(t, all, p.openTo("backup", "SELECT"), "pg_dump reads partitions directly")
	}
}

package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The roles have fixed names, so the test has a server of its own.
func TestDoctorOfExposedTables(t *testing.T) {
	t.Parallel()
	p := newPatient(t, nil)
	alter(t, p.pool, `CREATE ROLE anon`, `CREATE ROLE report`, `GRANT SELECT ON txidem_messages TO report`)
	p.requireSilence(t)
	for _, grant := range []string{
		`ALL ON txidem_messages TO anon`, `DELETE ON txidem_messages TO PUBLIC`, `SELECT (result) ON txidem_messages TO anon`,
		`UPDATE ON txidem_messages_horizon TO anon`, `DELETE ON txidem_messages_migrations TO anon`,
	} {
		alter(t, p.pool, `GRANT `+grant)
		p.cure(t, p.pool, "advice exposed")
	}
	alter(t, p.pool, `GRANT ALL ON txidem_messages TO anon`, `ALTER TABLE txidem_messages ENABLE ROW LEVEL SECURITY`)
	p.requireSilence(t)
	alter(t, p.pool, `CREATE POLICY everyone ON txidem_messages USING (true)`)
	p.cure(t, p.pool, "advice exposed")

	p.env = append(p.env, "TXIDEM_TABLE=parts", "TXIDEM_PARTITION_BY=month")
	p.ok(t, "migrate", "up")
	p.ok(t, "maintain", "--retention", "ledger=40d")
	for _, lockParent := range []string{`REVOKE ALL ON parts FROM report`, `ALTER TABLE parts ENABLE ROW LEVEL SECURITY`} {
		alter(t, p.pool, `GRANT ALL ON ALL TABLES IN SCHEMA public TO report`)
		p.requireSilence(t)
		alter(t, p.pool, lockParent)
		p.cure(t, p.pool, "advice exposed")
	}
}

func TestDoctorAcceptsFindings(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	alter(t, pool, `ALTER TABLE txidem_messages SET UNLOGGED, SET (autovacuum_enabled = off)`)
	on(db).requireFindings(t, []string{"advice autovacuum"}, "--accept", "unlogged")
	on(db).requireSilence(t, "--accept", "unlogged,autovacuum")

	alter(t, pool, `REVOKE USAGE ON SCHEMA public FROM PUBLIC`)
	r := newRole(t, db, pool).run(t, "doctor", "--accept", "unlogged,privileges")
	require.Equal(t, 1, r.code, "an incomplete examination does not pass")
}

func TestDoctorOfTheHorizon(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	app := newRole(t, l.db, l.pool)
	alter(t, l.pool, `GRANT ALL ON txidem_messages TO `+app.role)
	app.rejects(t, 0, "sweep --retention ledger=1d", "warning", "cannot advance")
	app.cure(t, l.pool, "advice horizon_privileges")
	alter(t, l.pool, `ALTER TABLE txidem_messages_horizon ENABLE ROW LEVEL SECURITY`)
	app.rejects(t, 0, "sweep --retention ledger=1d", "warning", "cannot advance")
	app.cure(t, l.pool, "advice horizon_privileges")

	l.processed(t, 2*day, "old")
	app.ok(t, "sweep", "--retention", "ledger=1d")
	app.requireSilence(t, "--retention", "ledger=1d,email=30d")
	app.requireFindings(t, []string{"advice horizon"}, "--retention", "ledger=30d")
}

func TestDoctorOfSynchronousReplication(t *testing.T) {
	t.Parallel()
	p := newPatient(t, nil)
	alter(t, p.pool, `CREATE ROLE app LOGIN`, `GRANT ALL ON ALL TABLES IN SCHEMA public TO app`)
	p.receive(t, "standby")
	alter(t, p.pool, `ALTER SYSTEM SET synchronous_standby_names = standby`, `SELECT pg_reload_conf()`)
	p.waitFor(t, `SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'`)
	app := p.in(t, "app", "postgres")
	with(app, "synchronous_commit", "local").requireFindings(t, []string{"advice synchronous_commit", "advice standby_hidden"})
	require.Contains(t, with(app, "synchronous_commit", "off").run(t, "doctor").out, "is off: acks do not wait for the standby")
	found := with(app, "synchronous_commit", "on").requireFindings(t, []string{"advice standby_hidden"})
	require.Contains(t, found[0].Text, "database/sql drivers other than pgx")
}

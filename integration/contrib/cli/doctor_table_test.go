package cli

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// Each way in which a table can fail the promise, on a table of its own.
func TestDoctorOfTables(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	alter(t, pool, `CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`)
	for i, c := range []struct {
		spoil string
		found []string
	}{
		{`ALTER TABLE {t} SET UNLOGGED`, []string{"broken unlogged"}},
		{`ALTER TABLE {t} DROP CONSTRAINT {t}_pkey`, []string{"broken key"}},
		{
			`ALTER TABLE {t} DROP CONSTRAINT {t}_pkey; UPDATE {t} SET processed_at = now();
			 ALTER TABLE {t} ADD PRIMARY KEY (message_id, consumer, processed_at)`,
			[]string{"broken key", "broken index", "broken column"},
		},
		{`ALTER TABLE {t} ALTER message_id TYPE text COLLATE "en-x-icu"`, []string{"broken collation"}},
		{
			`CREATE COLLATION {t}_c (provider = icu, locale = 'en', version = '0');
			 ALTER TABLE {t} ALTER message_id TYPE text COLLATE {t}_c`,
			[]string{"broken collation", "broken collation_version"},
		},
		{`CREATE TRIGGER mine BEFORE INSERT ON {t} FOR EACH ROW EXECUTE FUNCTION noted()`, []string{"broken trigger"}},
		{`CREATE RULE mine AS ON INSERT TO {t} DO INSTEAD NOTHING`, []string{"broken rule"}},
		{`CREATE UNIQUE INDEX ON {t} (message_id)`, []string{"broken index"}},
		{`ALTER TABLE {t} SET (autovacuum_enabled = off)`, []string{"advice autovacuum"}},
	} {
		t.Run(strings.Join(c.found, " "), func(t *testing.T) {
			t.Parallel()
			table := fmt.Sprintf("t%d", i)
			_, err := migrations.Apply(t.Context(), pool, &migrations.Config{Table: table})
			require.NoError(t, err)
			on(db).requireSilence(t, "--table", table)
			alter(t, pool, strings.ReplaceAll(c.spoil, "{t}", table))
			on(db).requireFindings(t, c.found, "--table", table)
		})
	}
}

// What is typed mends a table in partitions too.
func TestDoctorMendsPartitions(t *testing.T) {
	t.Parallel()
	cfg := &migrations.Config{PartitionBy: migrations.Month}
	db, pool := migrated(t, cfg)
	_, err := migrations.Maintain(t.Context(), pool, cfg, migrations.MaintainOptions{Retention: map[string]time.Duration{
		"ledger": 60 * day,
	}})
	require.NoError(t, err)
	var partition string
	err = pool.QueryRow(t.Context(), `SELECT min(inhrelid::regclass::text) FROM pg_inherits
		WHERE inhparent = 'txidem_messages'::regclass`).Scan(&partition)
	require.NoError(t, err)
	for spoil, found := range map[string]string{
		`ALTER TABLE ` + partition + ` SET UNLOGGED`:                                "broken unlogged",
		`ALTER TABLE txidem_messages DROP CONSTRAINT txidem_messages_pkey`:          "broken key",
		`ALTER TABLE txidem_messages ALTER message_id TYPE text COLLATE "en-x-icu"`: "broken collation",
	} {
		alter(t, pool, spoil)
		on(db).cure(t, pool, found)
	}
}

// A table at an earlier version does for messages, and the command that the doctor names brings it up to date. What another
// migration tool has made is as it should be without a version.
func TestDoctorOfMigrations(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	alter(t, pool, `CREATE SCHEMA "My Shop"`)
	c := on(db)
	for _, args := range [][]string{{}, {"--schema", "My Shop", "--table", "own"}} {
		c.ok(t, append([]string{"migrate", "up"}, args...)...)
		c.downTo(t, 1, args...)
		c.requireFindings(t, []string{"advice migrations"}, args...)
		c.paste(t, args...)
		c.requireSilence(t, args...)
	}
	alter(t, pool, `DROP TABLE txidem_messages_migrations`)
	c.requireSilence(t)
}

// A role that may not use the schema is told so, though it can look at nothing there.
func TestDoctorOfASchema(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	alter(t, pool, `CREATE SCHEMA "My Shop"`)
	for _, cfg := range []migrations.Config{{Table: "plain"}, {Table: "parts", PartitionBy: migrations.Day}} {
		cfg.Schema = "My Shop"
		_, err := migrations.Apply(t.Context(), pool, &cfg)
		require.NoError(t, err)
	}
	_, err := migrations.Maintain(t.Context(), pool, &migrations.Config{
		Schema: "My Shop", Table: "parts", PartitionBy: migrations.Day,
	}, migrations.MaintainOptions{})
	require.NoError(t, err)
	app := newRole(t, db, pool)
	for _, table := range []string{"plain", "parts"} {
		found := app.requireFindings(t, []string{"broken privileges", "advice further_privileges"},
			"--schema", "My Shop", "--table", table)
		require.Contains(t, found[0].Text, `the role lacks USAGE on its schema, SELECT, INSERT: `)
		require.Contains(t, found[0].Statements[0], `GRANT USAGE ON SCHEMA "My Shop" TO `)
	}
	alter(t, pool, `GRANT ALL ON "My Shop".plain_horizon TO `+app.role)
	app.env = append(app.env, "TXIDEM_SCHEMA=My Shop", "TXIDEM_TABLE=plain")
	app.cure(t, pool, "broken privileges", "advice further_privileges")
}

// Settings of a role are not those of its members, and give way to those that it has in the database.
func TestDoctorOfRoleSettings(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	role := newRole(t, db, pool).role
	alter(t, pool, `GRANT INSERT ON txidem_messages TO `+role, `ALTER ROLE `+role+` SET synchronous_commit = off`)
	on(db).requireFindings(t, []string{"broken synchronous_commit"})
	alter(t, pool, `ALTER ROLE `+role+` NOLOGIN`)
	on(db).requireSilence(t)

	here := `ALTER ROLE ` + role + ` IN DATABASE ` + pgx.Identifier{db.Name()}.Sanitize() + ` SET synchronous_commit = `
	alter(t, pool, `ALTER ROLE `+role+` LOGIN`, here+`on`)
	on(db).requireSilence(t)
	alter(t, pool, here+`off`)
	on(db).requireFindings(t, []string{"broken synchronous_commit"})
}

// Bulk loads are often a superuser's, without the wait for the disk. Not parallel: the doctor sees a superuser from every
// database of the server, and so in the other tests.
func TestDoctorOfASuperuser(t *testing.T) {
	db, pool := migrated(t, nil)
	role := newRole(t, db, pool).role
	alter(t, pool, `ALTER ROLE `+role+` SUPERUSER`, `ALTER ROLE `+role+` IN DATABASE `+
		pgx.Identifier{db.Name()}.Sanitize()+` SET synchronous_commit = off`)
	on(db).cure(t, pool, "advice synchronous_commit")
}

// user is a call by a role of the test's own.
type user struct {
	call
	role string // quoted
}

func newRole(t *testing.T, db *testdb.DB, pool *pgxpool.Pool) user {
	t.Helper()
	role := db.Name() + "_app"
	quoted := pgx.Identifier{role}.Sanitize()
	alter(t, pool, `CREATE ROLE `+quoted+` LOGIN PASSWORD 'service'`)
	t.Cleanup(func() {
		conn, err := pgx.Connect(context.Background(), db.DSN())
		require.NoError(t, err)
		defer conn.Close(context.Background())
		_, err = conn.Exec(context.Background(), `DROP OWNED BY `+quoted+`; DROP ROLE `+quoted)
		require.NoError(t, err)
	})
	u, err := url.Parse(db.DSN())
	require.NoError(t, err)
	u.User = url.UserPassword(role, "service")
	return user{call: call{env: []string{"TXIDEM_DSN=" + u.String()}}, role: quoted}
}

// What one role may not do is found by that role, and what is typed then mends it.
func TestDoctorOfRights(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	app := newRole(t, db, pool)
	quoted := app.role

	app.cure(t, pool, "broken privileges", "advice further_privileges", "advice horizon_privileges")
	alter(t, pool, `REVOKE DELETE ON txidem_messages FROM `+quoted)
	found := app.requireFindings(t, []string{"broken privileges", "advice further_privileges"}, "--retention", "ledger=30d")
	require.Contains(t, found[0].Statements[1], `GRANT SELECT, INSERT, DELETE ON "public"."txidem_messages" TO `)
	app.cure(t, pool, "advice further_privileges")
	alter(t, pool, `ALTER TABLE txidem_messages ENABLE ROW LEVEL SECURITY`)
	app.cure(t, pool, "broken row_security")
	alter(t, pool, `ALTER ROLE `+quoted+` SET default_transaction_read_only = on`)
	app.cure(t, pool, "broken default_transaction_read_only")
	alter(t, pool, `ALTER DATABASE `+pgx.Identifier{db.Name()}.Sanitize()+` SET default_transaction_read_only = on`)
	on(db).cure(t, db.Pool(t), "broken default_transaction_read_only")

	alter(t, pool, `ALTER ROLE `+quoted+` SET synchronous_commit = off`)
	on(db).requireFindings(t, []string{"broken synchronous_commit"}) // by another role
	app.cure(t, pool, "broken synchronous_commit")
	on(db).requireSilence(t)
}

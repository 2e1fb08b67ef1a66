package cli

import (
	"cmp"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

var suggestion = regexp.MustCompile(`txidem (migrate|maintain|dead).*`)

// paste runs doctor, then runs the command that it suggests in a shell, as printed, and returns that command's output.
func (c call) paste(t *testing.T, args ...string) string {
	t.Helper()
	r := c.run(t, append([]string{"doctor"}, args...)...)
	line := suggestion.FindString(r.out + r.errOut)
	require.NotEmpty(t, line, "%+v", r)
	return c.bash(t, line)
}

// bash runs a command line as an operator would paste it.
func (c call) bash(t *testing.T, line string) string {
	t.Helper()
	path, err := binary()
	require.NoError(t, err)
	shell := exec.CommandContext(t.Context(), need.Program(t, "bash", "bash"), "-c", line)
	shell.Dir, shell.Env = t.TempDir(), append([]string{"PATH=" + filepath.Dir(path)}, c.env...)
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s\n%s", line, out)
	return string(out)
}

func TestSuggestedMigrationsRun(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	cli := on(db)
	for _, table := range []string{"a$(echo X)", "-it's `echo` \"$HOME\" \\ *!"} {
		cli.ok(t, "migrate", "up", "--table", table)
		cli.downTo(t, 2, "--table", table)
		cli.paste(t, "--table", table)
		cli.requireSilence(t, "--table", table)
	}

	cli.ok(t, "migrate", "up", "--table", "bq", "--babelqueue")
	cli.downTo(t, 3, "--table", "bq", "--babelqueue")
	cli.paste(t, "--table", "bq")
	cli.requireSilence(t, "--table", "bq")

	// The flag overrides the environment, and the table is missing at first.
	cli.env = append(cli.env, "TXIDEM_TABLE=other")
	cli.paste(t, "--table", "txidem_messages")
	on(db).requireSilence(t)
}

func TestSuggestedMigrationsForAnotherTool(t *testing.T) {
	t.Parallel()
	for _, version := range []float64{2, 3} {
		db, pool := migrated(t, nil)
		on(db).downTo(t, version)
		alter(t, pool, `DROP TABLE txidem_messages_migrations`)
		on(db).requireFindings(t, []string{"advice migrations"})
		printed := on(db).paste(t)
		assert.Contains(t, printed, "0004_txidem_horizon")
		alter(t, pool, printed)
		on(db).requireSilence(t)
	}
}

func TestSuggestedMaintenanceRuns(t *testing.T) {
	t.Parallel()
	db, _ := migrated(t, &migrations.Config{PartitionBy: migrations.Week})
	cli := on(db)
	retention := []string{"--retention", "\"it's,\x1b=40d\""}
	weekly := call{env: append(on(db).env, "TXIDEM_PARTITION_BY=week")}
	assert.Regexp(t, `ASSUMED: --partition-by week.*\n +txidem maintain`, cli.run(t, "doctor").out)
	assert.Contains(t, cli.paste(t, retention...), "would be created", "the interval is unknown")
	assert.Contains(t, weekly.paste(t), "would be created", "the retention is unknown")
	weekly.paste(t, retention...)
	cli.requireSilence(t, retention...)

	cli.env = append(cli.env, "TXIDEM_TABLE=daily")
	cli.ok(t, "migrate", "up", "--partition-by", "day")
	cli.ok(t, "maintain", "--partition-by", "day", "--retention", "ledger=4d", "--ahead", "1h")
	assert.NotContains(t, cli.paste(t, "--retention", "ledger=1h"), "dropped")
	cli.downTo(t, 3, "--partition-by", "day")
	cli.paste(t)
	cli.requireSilence(t)
}

func TestSuggestionKeepsTheDatabaseButNotThePassword(t *testing.T) {
	t.Parallel()
	db, _ := migrated(t, nil)
	on(db).downTo(t, 2)
	dsn, err := url.Parse(db.DSN())
	require.NoError(t, err)
	secret, _ := dsn.User.Password()
	secret = cmp.Or(secret, "s3cret")
	dsn.User = url.UserPassword(dsn.User.Username(), secret)
	cli, connections := decoy(t)
	out := cli.ok(t, "doctor", "--dsn", dsn.String())
	assert.NotContains(t, out, dsn.User.String())
	assert.Contains(t, out, "PGPASSWORD")
	cli.env = append(cli.env, "PGPASSWORD="+secret)
	cli.paste(t, "--dsn", dsn.String())
	on(db).requireSilence(t)
	assert.Zero(t, connections.Load())
}

func TestSuggestedStatementsWithOddNames(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	name := pgx.Identifier{"it's\n\x1b\\\""}.Sanitize()
	alter(t, pool, `CREATE UNIQUE INDEX `+name+` ON txidem_messages (message_id)`,
		`CREATE RULE `+name+` AS ON DELETE TO txidem_messages DO INSTEAD NOTHING`)
	on(db).cure(t, pool, "broken index", "broken rule")
}

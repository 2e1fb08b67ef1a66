package cli

import (
	"context"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
)

// with returns a call with other parameters of the connection.
func (l *ledger) with(t *testing.T, change func(u *url.URL, q url.Values)) call {
	t.Helper()
	u, err := url.Parse(l.db.DSN())
	require.NoError(t, err)
	q := u.Query()
	change(u, q)
	u.RawQuery = q.Encode()
	return call{env: []string{"TXIDEM_DSN=" + u.String()}}
}

// everything runs each command that needs no more rights than a service. sweep may warn only if sweepWarns is given.
func (l *ledger) everything(t *testing.T, cli call, sweepWarns ...string) {
	t.Helper()
	l.process(t, "id")
	l.processed(t, 40*day, "old")
	cli.env = append(cli.env, "TXIDEM_RETENTION=ledger=30d", "TXIDEM_CONSUMER=ledger")
	assert.Len(t, cli.object(t, 0, "stats")["consumers"], 1)
	assert.Equal(t, "seen", cli.object(t, 0, "seen", "id")["verdict"])
	assert.Equal(t, "duplicate", cli.object(t, 1, "replay-check", "id")["verdict"])
	assert.Equal(t, "ledger: 2 records would be removed\n", cli.ok(t,
		"forget", "--dry-run", "--processed-from", "2020-01-31T12:00:00Z", "--processed-to", "2120-01-31T12:00:00Z"))
	swept := cli.run(t, "sweep")
	assert.Zero(t, swept.code)
	assert.Equal(t, len(sweepWarns), strings.Count(swept.errOut, "\n"), swept.errOut)
	for _, warning := range sweepWarns {
		assert.Contains(t, swept.errOut, warning)
	}
	assert.Regexp(t, `^ledger: 1 record removed\n  cutoff: \S+Z\n$`, swept.out)
	assert.Equal(t, "id: forgotten\n", cli.ok(t, "forget", "id"))
	cli.ok(t, "migrate", "status")
}

// TestOneConnection leaves the commands no second one.
func TestOneConnection(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.everything(t, l.with(t, func(_ *url.URL, q url.Values) { q.Set("pool_max_conns", "1") }))
}

// TestDefaultsOfTheRole has some that would change what the commands find.
func TestDefaultsOfTheRole(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "id")
	_, release := l.hold(t, "at work")
	defer release()
	cli := l.with(t, func(_ *url.URL, q url.Values) {
		q.Set("default_transaction_isolation", "serializable")
		q.Set("default_transaction_deferrable", "on")
		q.Set("DateStyle", "German")
		q.Set("TimeZone", "Asia/Tokyo")
	})
	assert.Len(t, cli.object(t, 0, "stats")["at_work"], 1)
	verdict := cli.object(t, 1, "replay-check", "--consumer", "ledger", "--wait", "3s", "at work")
	assert.Equal(t, "in flight", verdict["verdict"])
	assert.Len(t, verdict["held_by"], 1)
}

// TestBehindPgBouncer has it in transaction mode, and a connection string that says nothing of the exec mode: what one
// command prepares must not be in the way of the next.
func TestBehindPgBouncer(t *testing.T) {
	t.Parallel()
	need.Program(t, "pgbouncer", "pgbouncer")
	l := newLedger(t)
	config, err := pgx.ParseConfig(l.db.DSN())
	require.NoError(t, err)
	pgbouncer.Start(t, l.db.DSN()).Through(config)
	l.everything(t, l.with(t, func(u *url.URL, _ url.Values) {
		u.Host = net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port)))
	}))
}

// TestRightsOfAService has a role with the rights that docs/schema.md names, and no more.
func TestRightsOfAService(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	role := strings.ReplaceAll(l.db.Name(), "test", "role")
	execute(t, l.db, `CREATE ROLE `+role+` LOGIN PASSWORD 'service';
		GRANT SELECT, INSERT, UPDATE, DELETE ON txidem_messages TO `+role+`; GRANT SELECT ON txidem_messages_migrations TO `+role)
	t.Cleanup(func() { _, _ = l.pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role) })
	cli := l.with(t, func(u *url.URL, _ url.Values) { u.User = url.UserPassword(role, "service") })
	l.everything(t, cli, "cannot advance")

	r := cli.run(t, "migrate", "down")
	assert.Equal(t, 3, r.code)
	assert.Contains(t, r.errOut, "must own table")
}

// TestLibpqVariables connects as psql does, and prefers what is closer.
func TestLibpqVariables(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	u, err := url.Parse(l.db.DSN())
	require.NoError(t, err)
	secret, _ := u.User.Password()
	cli := call{env: []string{
		"PGHOST=" + u.Hostname(), "PGPORT=" + u.Port(), "PGUSER=" + u.User.Username(), "PGPASSWORD=" + secret,
		"PGDATABASE=" + strings.TrimPrefix(u.Path, "/"), "PGSSLMODE=disable",
	}}
	cli.ok(t, "migrate", "status")
	cli.env = append(cli.env, "DATABASE_URL=postgres://127.0.0.1:1/")
	assert.Equal(t, 4, cli.run(t, "migrate", "status").code)
	cli.env = append(cli.env, "TXIDEM_DSN="+l.db.DSN())
	cli.ok(t, "migrate", "status")
	assert.Equal(t, 4, cli.run(t, "migrate", "status", "--dsn", "postgres://127.0.0.1:1/").code)
}

// begin starts a command, and returns when it waits for a handler.
func (l *ledger) begin(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env = append(os.Environ(), on(l.db).env...)
	require.NoError(t, cmd.Start())
	await.Until(t, "a command that waits", func() bool {
		var waits bool
		err := l.pool.QueryRow(t.Context(), `SELECT EXISTS (`+waiting+`)`).Scan(&waits)
		return err == nil && waits
	})
	return cmd
}

// waiting selects the session of a command that waits for a lock.
const waiting = `SELECT pid FROM pg_stat_activity
	WHERE datname = current_database() AND application_name = 'txidem' AND wait_event_type = 'Lock'`

// TestInterrupted stops a command that waits for a handler.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	_, release := l.hold(t, "id")
	defer release()
	cmd := l.begin(t, "forget", "--consumer", "ledger", "--wait", "1h", "id")
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait()
	assert.Equal(t, 130, cmd.ProcessState.ExitCode())
}

// TestBrokenConnection ends the session of a command.
func TestBrokenConnection(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	_, release := l.hold(t, "id")
	defer release()
	cmd := l.begin(t, "replay-check", "--consumer", "ledger", "--wait", "1h", "id")
	execute(t, l.db, `SELECT pg_terminate_backend(pid) FROM (`+waiting+`) AS s`)
	_ = cmd.Wait()
	assert.Equal(t, 4, cmd.ProcessState.ExitCode())
}

// TestLockedTable finds who has locked the table, such as a migration.
func TestLockedTable(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "id")
	tx, err := l.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.Background()) }()
	_, err = tx.Exec(t.Context(), `LOCK TABLE txidem_messages`)
	require.NoError(t, err)
	verdict := on(l.db).object(t, 1, "replay-check", "--consumer", "ledger", "--wait", "3s", "id")
	assert.Equal(t, "in flight", verdict["verdict"])
	require.Len(t, verdict["held_by"], 1)
	assert.EqualValues(t, tx.Conn().PgConn().PID(), verdict["held_by"].([]any)[0].(map[string]any)["pid"])
	r := on(l.db).run(t, "stats")
	assert.Equal(t, 6, r.code)
	assert.Contains(t, r.errOut, "the table is locked")
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		assert.Contains(t, call{}.ok(t, "completion", shell), "txidem")
	}
	r := call{}.run(t, "__complete", "migrate", "print", "--format", "")
	assert.Equal(t, "atlas\ngolang-migrate\ngoose\nsql\ntern\n:4\n", r.out)
	for _, args := range [][]string{{"seen", ""}, {"sweep", "--retention", ""}} {
		assert.Equal(t, ":4\n", call{}.run(t, append([]string{"__complete"}, args...)...).out, "it offers files")
	}
}

package cli

import (
	"context"
	"errors"
	"io/fs"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// patient is a server of its own, for what concerns all databases.
type patient struct {
	call
	*pgserver.Local
	pool *pgxpool.Pool
}

func newPatient(t *testing.T, settings map[string]string) patient {
	t.Helper()
	server := testdb.StartLocal(t, settings)
	pool, err := pgxpool.New(t.Context(), server.DSN())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = migrations.Apply(t.Context(), pool, nil)
	require.NoError(t, err)
	return patient{call: call{env: []string{"TXIDEM_DSN=" + server.DSN()}}, Local: server, pool: pool}
}

// waitFor waits until a query says true to a new connection.
func (p patient) waitFor(t *testing.T, query string) {
	t.Helper()
	await.Until(t, query, func() bool {
		p.pool.Reset()
		var yes bool
		return p.pool.QueryRow(t.Context(), query).Scan(&yes) == nil && yes
	})
}

// in returns the connection string for another role or database.
func (p patient) in(t *testing.T, role, database string) string {
	t.Helper()
	u, err := url.Parse(p.DSN())
	require.NoError(t, err)
	u.User, u.Path = url.User(role), "/"+database
	return u.String()
}

// A server that is too old is told so, and not asked what it cannot answer.
func TestDoctorOfAnOldServer(t *testing.T) {
	t.Parallel()
	p := newPatient(t, nil)
	var version string
	var supported bool
	err := p.pool.QueryRow(t.Context(), `SELECT current_setting('server_version'),
		current_setting('server_version_num')::int >= 140000`).Scan(&version, &supported)
	require.NoError(t, err)
	if supported {
		t.Skipf("needs a server older than PostgreSQL 14, as make test/versions has, and this is %s", version)
	}
	found := p.requireFindings(t, []string{"broken server_version"})
	require.Contains(t, found[0].Text, "the server is PostgreSQL "+version)
}

func TestDoctorOfFsync(t *testing.T) {
	t.Parallel()
	p := newPatient(t, map[string]string{"fsync": "off"})
	found := p.requireFindings(t, []string{"broken fsync"})
	require.Contains(t, found[0].Text, "start it with -c fsync=on")
}

// What is set for all, or for a database: the doctor finds it, and what it says to type ends it.
func TestDoctorOfAServer(t *testing.T) {
	t.Parallel()
	p := newPatient(t, nil)
	p.requireSilence(t)
	for setting, want := range map[string]string{
		"full_page_writes": "broken full_page_writes", "synchronous_commit": "broken synchronous_commit",
		"autovacuum": "advice autovacuum",
	} {
		alter(t, p.pool, `ALTER SYSTEM SET `+setting+` = off`, `SELECT pg_reload_conf()`)
		p.waitFor(t, `SELECT current_setting('`+setting+`') = 'off'`)
		p.cure(t, p.pool, want)
	}

	alter(t, p.pool, `CREATE DATABASE shop`, `ALTER DATABASE shop SET synchronous_commit = off`)
	p.requireSilence(t) // nobody has messages there
	shop, err := pgxpool.New(t.Context(), p.in(t, "postgres", "shop"))
	require.NoError(t, err)
	defer shop.Close()
	_, err = migrations.Apply(t.Context(), shop, nil)
	require.NoError(t, err)
	found := p.requireFindings(t, []string{"broken synchronous_commit"})
	require.Contains(t, found[0].Text, "is off for database shop")
	call{env: []string{"TXIDEM_DSN=" + p.in(t, "postgres", "shop")}}.cure(t, p.pool, "broken synchronous_commit")
	p.requireSilence(t)

	alter(t, p.pool, `CREATE DATABASE latin TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'`)
	latin := call{env: []string{"TXIDEM_DSN=" + p.in(t, "postgres", "latin")}}
	latin.ok(t, "migrate", "up")
	latin.cure(t, p.pool, "broken client_encoding")
}

// A standby takes no message, and keeps none unless COMMIT waits for it.
func TestDoctorOfStandbys(t *testing.T) {
	t.Parallel()
	p := newPatient(t, nil)
	alter(t, p.pool, `CREATE ROLE app LOGIN`, `GRANT ALL ON txidem_messages, txidem_messages_horizon TO app`)
	standby, err := p.Standby(t.Context(), pgserver.Options{})
	if errors.Is(err, fs.ErrNotExist) {
		t.Skipf("needs pg_basebackup beside the server's binaries: %v", err)
	}
	require.NoError(t, err)
	defer standby.Stop(context.Background()) //nolint:errcheck // it may be stopped
	p.waitFor(t, `SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming' AND replay_lsn IS NOT NULL`)

	there := call{env: []string{"TXIDEM_DSN=" + standby.DSN()}}
	there.requireFindings(t, []string{"broken standby"})
	there.requireOnlyReading(t)
	app := call{env: []string{"TXIDEM_DSN=" + p.in(t, "app", "postgres")}}
	app.requireFindings(t, []string{"advice standby_hidden"})
	alter(t, p.pool, `GRANT pg_read_all_stats TO app`)
	app.cure(t, p.pool, "advice standby_async")
	with(p.DSN(), "synchronous_commit", "local").requireFindings(t, []string{"broken synchronous_commit"})

	require.NoError(t, standby.Stop(t.Context()))
	p.waitFor(t, `SELECT count(*) = 0 FROM pg_stat_replication`)
	p.cure(t, p.pool, "broken standby_missing")
}

// COMMIT can wait for what is no standby, such as a backup by pg_receivewal --synchronous.
func TestDoctorOfASynchronousBackup(t *testing.T) {
	t.Parallel()
	p := newPatient(t, nil)
	p.receive(t, "backup")
	p.requireSilence(t)
	alter(t, p.pool, `ALTER SYSTEM SET synchronous_standby_names = backup`, `SELECT pg_reload_conf()`)
	p.waitFor(t, `SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'`)
	p.requireSilence(t)
}

// receive gets the WAL of the server under a name, and says once that it has stored what there is.
func (p patient) receive(t *testing.T, name string) {
	t.Helper()
	config, err := pgconn.ParseConfig(p.DSN())
	require.NoError(t, err)
	config.RuntimeParams["replication"], config.RuntimeParams["application_name"] = "true", name
	conn, err := pgconn.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	var from string
	require.NoError(t, p.pool.QueryRow(t.Context(), `SELECT pg_current_wal_flush_lsn()::text`).Scan(&from))
	conn.Frontend().SendQuery(&pgproto3.Query{String: "START_REPLICATION " + from})
	status := make([]byte, 34) // written, flushed, applied, a time, and whether an answer is wanted
	status[0], status[8], status[16] = 'r', 1, 1
	conn.Frontend().Send(&pgproto3.CopyData{Data: status})
	require.NoError(t, conn.Frontend().Flush())
	p.waitFor(t, `SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming' AND flush_lsn IS NOT NULL`)
}

// requireOnlyReading runs the commands that write on a standby: each says what to do.
func (c call) requireOnlyReading(t *testing.T) {
	t.Helper()
	for _, args := range calls {
		switch args[0] {
		case "maintain", "sweep", "replay-check", "forget":
			r := c.run(t, args...)
			assert.Equal(t, 3, r.code, "%v", args)
			assert.Contains(t, r.errOut, "connect to the primary", "%v", args)
		}
	}
}

package cli

import (
	"cmp"
	"encoding/json"
	"net"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// finding is one of the doctor's.
type finding struct {
	Severity, Name, Text string
	Statements           []string
}

// requireFindings has txidem doctor look, and asserts that it finds these and nothing else, each as "broken fsync".
func (c call) requireFindings(t *testing.T, want []string, args ...string) (found []finding) {
	t.Helper()
	r := c.run(t, append([]string{"doctor", "--json"}, args...)...)
	require.Empty(t, r.errOut)
	require.NoError(t, json.Unmarshal([]byte(r.out), &found), r.out)
	require.NotNil(t, found, "a list, though nothing is in it")
	help := c.ok(t, "doctor", "--help")
	names, code := []string{}, 0
	for _, f := range found {
		require.Regexp(t, `\b`+f.Name+`\b`, help)
		require.NotNil(t, f.Statements, "a list, though nothing is in it")
		require.NotContains(t, f.Text, "\n")
		names = append(names, f.Severity+" "+f.Name)
		if f.Severity == "broken" {
			code = 1
		}
	}
	require.ElementsMatch(t, want, names, r.out)
	require.Equal(t, code, r.code)
	return found
}

// requireSilence asserts that the doctor finds nothing, and says so by saying nothing.
func (c call) requireSilence(t *testing.T, args ...string) {
	t.Helper()
	require.Equal(t, result{}, c.run(t, append([]string{"doctor"}, args...)...))
}

// with is a call for a database whose connections begin with a setting.
func with(dsn, setting, value string) call {
	u, err := url.Parse(dsn)
	if err != nil {
		panic(err)
	}
	q := u.Query()
	q.Set(setting, value)
	u.RawQuery = q.Encode()
	return call{env: []string{"TXIDEM_DSN=" + u.String()}}
}

// alter runs statements, each by itself.
func alter(t *testing.T, pool *pgxpool.Pool, statements ...string) {
	t.Helper()
	for _, sql := range statements {
		_, err := pool.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
}

// cure types what the doctor says against these findings, and waits until it finds nothing.
func (c call) cure(t *testing.T, pool *pgxpool.Pool, want ...string) {
	t.Helper()
	lines := c.run(t, "doctor").out
	for _, f := range c.requireFindings(t, want) {
		require.NotEmpty(t, f.Statements, "there is nothing to type against %q", f.Text)
		require.Contains(t, lines, f.Text+"\n    "+strings.Join(f.Statements, "\n    ")+"\n")
		alter(t, pool, f.Statements...)
	}
	c.waitForSilence(t)
}

// waitForSilence is for what the server needs a moment for.
func (c call) waitForSilence(t *testing.T) {
	t.Helper()
	await.Until(t, "a doctor that finds nothing", func() bool { return c.run(t, "doctor") == result{} })
}

// migrated returns a database with the table, and a pool on it.
func migrated(t *testing.T, cfg *migrations.Config) (*testdb.DB, *pgxpool.Pool) {
	t.Helper()
	db := testdb.New(t)
	pool := db.Pool(t)
	_, err := migrations.Apply(t.Context(), pool, cfg)
	require.NoError(t, err)
	return db, pool
}

// A server as it should be is no news.
func TestDoctorIsSilent(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	c := on(db)
	c.requireSilence(t)
	c.requireSilence(t, "--handler-time", "1h", "--retention", "ledger=30d,mail=0", "--redelivery", "14d", "--outage", "7d")
	c.requireFindings(t, []string{})

	_, err := migrations.Apply(t.Context(), pool, &migrations.Config{BabelQueue: true})
	require.NoError(t, err)
	c.requireSilence(t, "--table", "babelqueue_idempotency")
}

// With partitions it is as it should be once they were made, and for as long as they reach.
func TestDoctorOfPartitions(t *testing.T) {
	t.Parallel()
	cfg := &migrations.Config{PartitionBy: migrations.Day}
	db, pool := migrated(t, cfg)
	on(db).requireFindings(t, []string{"broken partitions"})
	month := map[string]time.Duration{"ledger": 30 * 24 * time.Hour}
	_, err := migrations.Maintain(t.Context(), pool, cfg, migrations.MaintainOptions{Ahead: time.Hour, Retention: month})
	require.NoError(t, err)
	on(db).requireFindings(t, []string{"broken partitions"})
	_, err = migrations.Maintain(t.Context(), pool, cfg, migrations.MaintainOptions{Retention: month})
	require.NoError(t, err)
	on(db).requireSilence(t)
	on(db).requireSilence(t, "--retention", "ledger=30d")
	on(db).requireFindings(t, []string{"broken partitions"}, "--retention", "ledger=60d")
}

func TestDoctorOfTheRetention(t *testing.T) {
	t.Parallel()
	db, _ := migrated(t, nil)
	found := on(db).requireFindings(t, []string{"broken retention"},
		"--retention", "ledger=20d,mail=30d,audit=0", "--redelivery", "14d", "--outage", "7d")
	require.Contains(t, found[0].Text, "the retention of ledger is ")
}

// What a handler needs more time for than a timeout leaves it.
func TestDoctorOfTimeouts(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	settings := map[string]string{
		"idle_in_transaction_session_timeout": "broken idle_in_transaction_session_timeout",
		"statement_timeout":                   "advice statement_timeout",
	}
	var version int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT current_setting('server_version_num')::int`).Scan(&version))
	if version >= 170000 { // which has it
		settings["transaction_timeout"] = "broken transaction_timeout"
	}
	for setting, want := range settings {
		c := with(db.DSN(), setting, "60000")
		c.requireSilence(t)
		c.requireSilence(t, "--handler-time", "59s")
		c.requireFindings(t, []string{want}, "--handler-time", "60s")
	}
	with(db.DSN(), "statement_timeout", "1000").requireFindings(t, []string{"advice statement_timeout"}, "--handler-time",
		"60s")
}

// Each error is one line that says what to do, and has no password in it.
func TestDoctorWithoutAServer(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	config, err := pgx.ParseConfig(db.DSN())
	require.NoError(t, err)
	password := cmp.Or(config.Password, "hunter2") // any will do where the server asks for none
	dsn := func(host, database string) call {
		u := url.URL{Scheme: "postgres", User: url.UserPassword(config.User, password), Host: host, Path: database}
		return with(u.String(), "sslmode", "disable")
	}
	here := net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port)))
	for _, c := range []struct {
		call
		code int
		says string
	}{
		{dsn("127.0.0.1:1", "shop"), 4, "connection refused"},
		{dsn(here, "no_such_database"), 4, `database "no_such_database" does not exist`},
		{dsn(here, db.Name()), 5, `table "txidem_messages" does not exist in schema "public" of database "` + db.Name() + `"`},
	} {
		r := c.run(t, "doctor")
		require.Equal(t, c.code, r.code, r.errOut)
		require.Empty(t, r.out)
		require.Regexp(t, `^txidem: [^\n]+\n$`, r.errOut)
		require.Contains(t, r.errOut, c.says)
		require.NotContains(t, r.errOut, "hunter2")
	}
}

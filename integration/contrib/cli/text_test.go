package cli

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// decoy listens in place of the default server, and counts the connections that it gets.
func decoy(t *testing.T) (cli call, connections *atomic.Int64) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	connections = new(atomic.Int64)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			connections.Add(1)
			_ = conn.Close()
		}
	}()
	return call{env: []string{"PGHOST=127.0.0.1", fmt.Sprint("PGPORT=", listener.Addr().(*net.TCPAddr).Port)}}, connections
}

// Connection strings that would be misread as another host are in the unit tests of package parse, which never connect.
func TestMalformedDSN(t *testing.T) {
	t.Parallel()
	cli, connections := decoy(t)
	const rest = "://app:s3cret@127.0.0.1/db?sslmode=disable"
	var lines [][]string
	for _, args := range append([][]string{{"doctor"}}, calls...) {
		lines = append(lines, append([]string{"--dsn", "pgx5" + rest}, args...))
	}
	for _, dsn := range []string{
		"pgx5://app:s3cret@127.0.0.1/db", " postgres" + rest, `"postgres` + rest + `"`, "DATABASE_URL=postgres" + rest,
		"jdbc:postgresql://127.0.0.1/db?password=s3cret", "Host=127.0.0.1;Password=s3cret", "user= password=s3cret",
		"postgres://pw%3As3cret@/db", "postgres://pw;s3cret@/db", "pasword=s3cret", "hots=127.0.0.1",
	} {
		lines = append(lines, []string{"stats", "--dsn", dsn})
	}
	lines = append(lines, []string{"forget", "--consumer", "ledger", "postgres" + rest}, []string{"sweep", "--retention", "postgres" + rest})
	for _, args := range lines {
		r := cli.run(t, args...)
		assert.Equal(t, 2, r.code, "%q: %s", args, r.errOut)
		assert.NotContains(t, r.out+r.errOut, "s3cret", "%q", args)
	}
	require.Zero(t, connections.Load())
	cli.fails(t, 4, []string{"stats"})
	require.Positive(t, connections.Load(), "the decoy is the default server")

	cli.env = append(cli.env, "PGPASSWORD=x&user=1")
	r := cli.run(t, "stats", "--dsn", "postgres://pw%3As3cret@/db")
	assert.Equal(t, 4, r.code, "with a password, the user name may be valid")
	assert.NotContains(t, r.errOut, "s3cret")
}

func TestTerminalEscapes(t *testing.T) {
	t.Parallel()
	const name = "a\x1b[2J\u009b\u202e\x7f\tb"
	l := newLedger(t)
	_, err := l.pool.Exec(t.Context(), `INSERT INTO txidem_messages VALUES ($1, $1, now())`, name)
	require.NoError(t, err)
	cli := l.reading(name)
	for _, args := range [][]string{
		{"stats"},
		{"stats", "--" + name},
		{"seen", "--consumer", name, "-"},
		{"forget", "--consumer", name, "--dry-run", name},
		{"sweep", "--retention", name + "=1d"},
		{"sweep", "--retention", name + "x=1d"},
		{"doctor", "--retention", name + "=1s"},
	} {
		for _, format := range []string{"--json=false", "--json"} {
			r := cli.run(t, append(args, format)...)
			assert.False(t, strings.ContainsAny(r.out+r.errOut, "\x1b\u009b\u202e\x7f\t"), "%q: %q", args, r.out+r.errOut)
			assert.Contains(t, r.out+r.errOut, `[2J\u009b\u202e`, "%q", args)
		}
	}
	assert.Equal(t, []any{name}, cli.object(t, 0, "forget", "--consumer", name, name)["forgotten"])
}

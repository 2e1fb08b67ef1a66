package cli

import (
	"fmt"
	"net"
	"net/url"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
)

// A pooler that gives each transaction another connection loses what pgx prepares, unless it carries that along.
func TestDoctorBehindPgBouncer(t *testing.T) {
	t.Parallel()
	need.Program(t, "pgbouncer", "pgbouncer")
	db, _ := migrated(t, nil)
	through := func(settings ...string) string {
		config, err := pgx.ParseConfig(db.DSN())
		require.NoError(t, err)
		pgbouncer.Start(t, db.DSN(), settings...).Through(config)
		u, err := url.Parse(db.DSN())
		require.NoError(t, err)
		u.Host = net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port)))
		return u.String()
	}
	var minor int
	_, err := fmt.Sscanf(pgbouncer.Version(t), "PgBouncer 1.%d", &minor)
	require.NoError(t, err)
	var losing []string
	if minor >= 21 { // which can carry prepared statements along
		with(through("max_prepared_statements = 200"), "sslmode", "disable").requireSilence(t)
		losing = []string{"max_prepared_statements = 0"}
	}
	bouncer := through(losing...)
	found := with(bouncer, "default_query_exec_mode", "cache_statement").requireFindings(t, []string{"broken exec_mode"})
	require.Contains(t, found[0].Text, "PgBouncer 1.")
	for _, mode := range []string{"cache_describe", "describe_exec", "exec", "simple_protocol"} {
		with(bouncer, "default_query_exec_mode", mode).requireSilence(t)
	}

	for _, setting := range []string{"default_pool_size = 1", "server_reset_query_always = 1"} {
		bouncer := through(append(losing, setting)...)
		with(bouncer, "sslmode", "disable").requireFindings(t, []string{"broken exec_mode"})
	}
	with(through("pool_mode = session", "default_pool_size = 1"), "sslmode", "disable").requireSilence(t)

	settings := []string{"pool_mode = session", "query_timeout = 60", "idle_transaction_timeout = 90"}
	want := []string{"advice pgbouncer_query_timeout", "broken pgbouncer_idle_transaction_timeout"}
	if minor >= 25 { // which has it
		settings, want = append(settings, "transaction_timeout = 100"), append(want, "broken pgbouncer_transaction_timeout")
	}
	sessions := with(through(settings...), "sslmode", "disable")
	sessions.requireSilence(t, "--handler-time", "59s")
	sessions.requireFindings(t, want, "--handler-time", "2m")
	with(through("pool_mode = statement"), "sslmode", "disable").requireFindings(t, []string{"broken pool_mode"})
}

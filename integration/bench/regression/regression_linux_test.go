// Package regression compares the cost of a delivery in the working tree with another commit.
// docs/performance.md describes the method.
package regression

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

var (
	baseline = flag.String("baseline", "71043f6", "the commit or tag to compare the working tree with")
	duration = flag.Duration("duration", 4*time.Minute, "how long to measure without a standby; the standby gets a sixth as long")
	out      = flag.String("out", "", "write the results to this `file`")
)

// The control is a second instance of the baseline. Its difference from the first is noise.
const (
	before = iota
	after
	control
	sides
)

func BenchmarkAgainstRelease(b *testing.B) {
	old := release.Extract(b, *baseline).BuildDir(b, "probe")
	programs := [sides]string{before: old, after: release.WorkingTree(b).BuildDir(b, "probe"), control: old}
	r := &results.Regression{Baseline: *baseline}
	b.Run("standalone", func(b *testing.B) {
		_, conn := startPrimary(b, "off")
		r.PostgreSQL = conn.PgConn().ParameterStatus("server_version")
		r.Standalone = compare(b, conn, programs, need.Size(2, 30), *duration)
	})
	b.Run("standby", func(b *testing.B) {
		primary, conn := startPrimary(b, "on")
		addStandby(b, primary, conn)
		r.PostgreSQL = conn.PgConn().ParameterStatus("server_version")
		r.Standby = compare(b, conn, programs, need.Size(2, 6), *duration/6)
	})
	fmt.Println(results.Format(r.Tables()))
	if *out != "" && !b.Failed() && !testing.Short() {
		require.NoError(b, results.Write(*out, r))
	}
}

// compare runs trials until limit has passed. With -short it runs only the two that an interval needs.
func compare(b *testing.B, conn *pgx.Conn, programs [sides]string, rounds int, limit time.Duration) results.Comparison {
	b.Helper()
	var trials []trial
	for start := time.Now(); len(trials) < 2 || !testing.Short() && time.Since(start) < limit; {
		trials = append(trials, runTrial(b, conn, programs, rounds))
	}
	b.ReportMetric(0, "ns/op")
	return summarize(trials)
}

// startPrimary starts a server on which no vacuum or checkpoint adds WAL during a trial.
func startPrimary(b *testing.B, fsync string) (*pgserver.Local, *pgx.Conn) {
	b.Helper()
	primary := testdb.StartLocal(b, map[string]string{
		"fsync": fsync, "autovacuum": "off", "checkpoint_timeout": "1h", "max_wal_size": "8GB",
	})
	conn, err := pgx.Connect(b.Context(), primary.DSN())
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, conn.Close(context.Background())) })
	return primary, conn
}

func addStandby(b *testing.B, primary *pgserver.Local, conn *pgx.Conn) {
	b.Helper()
	standby, err := primary.Standby(b.Context(), pgserver.Options{})
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, standby.Stop(context.Background())) })
	execute(b, conn, `ALTER SYSTEM SET synchronous_standby_names = '*'`)
	execute(b, conn, `SELECT pg_reload_conf()`)
	await.Until(b, "the standby is synchronous", func() bool {
		return execute(b, conn, `SELECT FROM pg_stat_replication WHERE sync_state = 'sync'`) == 1
	})
}

func execute(b *testing.B, conn *pgx.Conn, sql string) (rows int64) {
	b.Helper()
	tag, err := conn.Exec(b.Context(), sql)
	require.NoError(b, err)
	return tag.RowsAffected()
}

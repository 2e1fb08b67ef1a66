// Package regression compares the cost of a delivery in the working tree with a release. docs/cost.md describes the method.
package regression

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

var baseline = flag.String("baseline", "e42e5d7", "the commit or tag to compare the working tree with")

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
	b.Run("standalone", func(b *testing.B) {
		_, conn := startPrimary(b, "off")
		compare(b, conn, programs, time.Duration(need.Size(3, 240))*time.Second)
	})
	b.Run("standby", func(b *testing.B) {
		primary, conn := startPrimary(b, "on")
		addStandby(b, primary, conn)
		compare(b, conn, programs, time.Duration(need.Size(3, 100))*time.Second)
	})
}

func compare(b *testing.B, conn *pgx.Conn, programs [sides]string, limit time.Duration) {
	b.Helper()
	var trials []trial
	for start := time.Now(); len(trials) < 2 || time.Since(start) < limit; {
		trials = append(trials, runTrial(b, conn, programs))
	}
	fmt.Printf("\n%s → working tree, PostgreSQL %s, %d trials\n\n%s\n",
		*baseline, conn.PgConn().ParameterStatus("server_version"), len(trials), table(trials))
	b.ReportMetric(0, "ns/op")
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

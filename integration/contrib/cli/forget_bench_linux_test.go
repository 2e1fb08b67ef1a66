package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// BenchmarkForget compares txidem forget of a million ids with one DELETE of the same records. The DELETE joins a table of
// the ids, whose loading is not timed. The command's time includes reading the list and printing the result.
//
//	go test -run '^$' -bench Forget -benchtime 3x -timeout 30m ./integration/contrib/cli
func BenchmarkForget(b *testing.B) {
	const random, timeOrdered = `md5(n::text)::uuid`, `(lpad(to_hex(ms), 12, '0') || '70008' || left(md5(n::text), 15))::uuid`
	b.Run("plain", func(b *testing.B) { benchmarkForget(b, 0, random) })
	b.Run("partitioned", func(b *testing.B) { benchmarkForget(b, migrations.Day, timeOrdered) })
}

func benchmarkForget(b *testing.B, partitionBy migrations.Interval, id string) {
	b.Helper()
	db := testdb.New(b)
	pool := db.Pool(b)
	timed := func(statements ...string) time.Duration {
		start := time.Now()
		for _, sql := range statements {
			_, err := pool.Exec(b.Context(), sql)
			require.NoError(b, err)
		}
		return time.Since(start)
	}
	config, columns := &migrations.Config{PartitionBy: partitionBy}, `id, 'ledger', now()`
	_, err := migrations.Apply(b.Context(), pool, config)
	require.NoError(b, err)
	if partitionBy != 0 {
		columns = `id, 'ledger', timestamptz 'epoch' + ms * interval '1 ms', now()`
		_, err = migrations.Maintain(b.Context(), pool, config, migrations.MaintainOptions{})
		require.NoError(b, err)
	}
	timed(`CREATE TABLE ids AS SELECT ` + id + `::text COLLATE "C" AS id, ms FROM generate_series(1, 1000000) AS n,
		LATERAL (SELECT (extract(epoch FROM now()) * 1000)::int8 - 500 * (1000000 - n)) AS made (ms)`)
	list := exportIDs(b, pool)
	fill := []string{`TRUNCATE txidem_messages`, `INSERT INTO txidem_messages SELECT ` + columns + ` FROM ids`, `VACUUM ANALYZE`, `CHECKPOINT`}

	var baseline, command time.Duration
	var peakKiB int64
	for b.Loop() {
		timed(fill...)
		baseline += timed(`DELETE FROM txidem_messages USING ids WHERE message_id = id AND consumer = 'ledger'`)
		timed(fill...)
		took, kiB := timeForget(b, db, list)
		command, peakKiB = command+took, max(peakKiB, kiB)
		require.True(b, db.Holds(b, `SELECT NOT EXISTS (TABLE txidem_messages)`))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(baseline.Seconds()/float64(b.N), "DELETE-s")
	b.ReportMetric(command.Seconds()/float64(b.N), "forget-s")
	b.ReportMetric(command.Seconds()/baseline.Seconds(), "ratio")
	b.ReportMetric(float64(peakKiB)*1024/1e6, "peak-RSS-MB")
}

// exportIDs writes the list to a file.
func exportIDs(b *testing.B, pool *pgxpool.Pool) *os.File {
	b.Helper()
	list, err := os.Create(filepath.Join(b.TempDir(), "ids.txt"))
	require.NoError(b, err)
	b.Cleanup(func() { _ = list.Close() })
	require.NoError(b, pool.AcquireFunc(b.Context(), func(conn *pgxpool.Conn) error {
		_, err := conn.Conn().PgConn().CopyTo(b.Context(), list, `COPY ids (id) TO STDOUT`)
		return err
	}))
	return list
}

func timeForget(b *testing.B, db *testdb.DB, list *os.File) (took time.Duration, peakKiB int64) {
	b.Helper()
	path, err := binary()
	require.NoError(b, err)
	_, err = list.Seek(0, io.SeekStart)
	require.NoError(b, err)
	var stderr bytes.Buffer
	cmd := exec.CommandContext(b.Context(), path, "forget", "--consumer", "ledger", "--id-time", "uuidv7", "-")
	cmd.Env, cmd.Stdin, cmd.Stderr = on(db).env, list, &stderr
	start := time.Now()
	require.NoError(b, cmd.Start())
	peakKiB = watchRSS(cmd.Process.Pid, 10*time.Millisecond)
	require.NoError(b, cmd.Wait(), "%s", &stderr)
	require.Positive(b, peakKiB)
	return time.Since(start), peakKiB
}

// watchRSS returns the peak resident memory of a process when it exits. The figure of getrusage would not do: it starts at
// the parent's peak.
func watchRSS(pid int, interval time.Duration) (peakKiB int64) {
	for ; ; time.Sleep(interval) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, value, _ := strings.Cut(string(status), "VmHWM:")
		if _, err := fmt.Sscan(value, &peakKiB); err != nil {
			return peakKiB
		}
	}
}

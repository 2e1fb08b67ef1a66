package cli

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// BenchmarkDeadLetters reports the time and peak memory of the txidem dead commands, including starting and connecting.
//
//	go test -run '^$' -bench DeadLetters -benchtime 1x -timeout 30m ./integration/contrib/cli
func BenchmarkDeadLetters(b *testing.B) {
	for _, letters := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint(letters), func(b *testing.B) {
			db := testdb.New(b)
			_, err := migrations.Apply(b.Context(), db.Pool(b), &migrations.Config{DeadLetters: true})
			require.NoError(b, err)
			for _, c := range []deadCommand{
				{"first-page", "list", 21},
				{"first-page-consumer", "list --consumer ledger", 21},
				{"list-text", "list --all", 1},
				{"list-json", "list --all --json", 1},
				{"stats", "stats", 1},
				{"retry", "retry --all", 1},
				{"discard", "discard --all", 1},
			} {
				b.Run(c.name, func(b *testing.B) { c.benchmark(b, db, letters) })
			}
			require.True(b, db.Holds(b, `SELECT NOT EXISTS (TABLE txidem_dead_letters)`))
		})
	}
}

type deadCommand struct {
	name, line string
	runs       int // per iteration, of which the fastest counts
}

func (c deadCommand) benchmark(b *testing.B, db *testdb.DB, letters int) {
	b.Helper()
	pool := db.Pool(b)
	var fastest time.Duration
	var peakKiB int64
	for b.Loop() {
		if db.Holds(b, `SELECT NOT EXISTS (TABLE txidem_dead_letters)`) {
			fillLetters(b, pool, letters)
			_, err := pool.Exec(b.Context(), `VACUUM ANALYZE txidem_dead_letters`)
			require.NoError(b, err)
		}
		for range c.runs {
			took, kiB := c.run(b, db)
			if peakKiB = max(peakKiB, kiB); fastest == 0 || took < fastest {
				fastest = took
			}
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(fastest.Seconds()*1000, "ms")
	b.ReportMetric(float64(peakKiB)*1024/1e6, "peak-RSS-MB")
}

func (c deadCommand) run(b *testing.B, db *testdb.DB) (took time.Duration, peakKiB int64) {
	b.Helper()
	path, err := binary()
	require.NoError(b, err)
	var stderr bytes.Buffer
	cmd := exec.CommandContext(b.Context(), path, strings.Fields("dead "+c.line)...)
	cmd.Env, cmd.Stderr = on(db).env, &stderr
	start := time.Now()
	require.NoError(b, cmd.Start())
	peakKiB = watchRSS(cmd.Process.Pid, time.Millisecond)
	require.NoError(b, cmd.Wait(), "%s", &stderr)
	return time.Since(start), peakKiB
}

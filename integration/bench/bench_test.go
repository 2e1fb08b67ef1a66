package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) { testdb.Main(m, testdb.Config{}) }

// tinyPlan has every part of a run.
func tinyPlan() plan {
	return plan{
		cells: []cell{{loopback, 1, time.Millisecond}, {oneMilli, 1, time.Millisecond}, {asyncLoop, 2, time.Millisecond}},
		costs: 1, pings: 1, effortTurns: 2, effortSlice: time.Millisecond,
		tables: []int{0, 100}, claims: 3, afterChkpnt: 2, retention: 2000, quiet: time.Millisecond,
	}
}

func newTestLab(t *testing.T) *lab {
	t.Helper()
	l, err := newLab(t.Context(), testdb.New(t).DSN(), t.Logf)
	require.NoError(t, err)
	t.Cleanup(l.close)
	return l
}

// The whole run, at a size that says nothing about times. A cell fails by itself when its tables do not hold what the
// contenders reported.
func TestRun(t *testing.T) {
	t.Parallel()
	l, p := newTestLab(t), tinyPlan()
	r, err := l.measure(t.Context(), p)
	require.NoError(t, err)
	require.Len(t, r.Cells, len(p.cells))
	for _, c := range r.Cells {
		for _, f := range c.Figures {
			require.Positive(t, f.Deliveries, "%s: %s", c.Network, f.Name)
			require.Positive(t, f.PerSecond, "%s: %s", c.Network, f.Name)
		}
	}
	require.Len(t, r.Efforts, len(r.Costs)+1, "and the one in partitions")
	for _, e := range r.Efforts {
		require.Equal(t, e.CPU.Missing == "", e.CPU.Client+e.CPU.Server > 0, e.Name)
		require.Equal(t, e.CPU.Missing == "" && e.Group != results.Baseline, e.CPU.Ratio.Median > 0, e.Name)
	}
	require.Len(t, r.Claims, 2*len(p.tables), "two kinds of ids")
	for _, c := range r.Claims {
		require.Positive(t, c.WALBytes)
		require.Positive(t, c.Checkpoint)
	}
	for _, by := range r.Retention.Removals {
		require.Positive(t, by.Deleted, by.How)
		require.LessOrEqual(t, by.Deleted, int64(p.retention), by.How)
	}

	text := results.Format(r.Tables())
	for _, table := range r.Tables() {
		require.Contains(t, text, table.String(), "Format leaves out a table without rows")
	}
	require.Regexp(t, `Wrap +\| Plain transaction +\| 0 `, text, "no extra round trip")
	require.Regexp(t, `WrapPipeline +\| Autocommit statement +\| 0 `, text)
	require.Regexp(t, `WrapBatch of 100 +\| Plain batch of 100 +\| 0 `, text)
	dir := t.TempDir()
	require.NoError(t, writeChart(filepath.Join(dir, "chart.svg"), r))
	require.NoError(t, results.Write(filepath.Join(dir, "result.json"), r))
	written, err := os.ReadFile(filepath.Join(dir, "result.json"))
	require.NoError(t, err)
	require.True(t, json.Valid(written))
}

// The cost of a batch refers to a plain batch. Only the gain refers to one transaction per message.
func TestFiguresUseTheContendersBaseline(t *testing.T) {
	t.Parallel()
	call := func(messages int, took time.Duration) *stretch {
		return &stretch{tally: tally{processed: messages}, times: []time.Duration{took}, workers: 1}
	}
	f := figuresOf(results.Contender{Name: "batch", Baseline: "plain batch"}, []round{{
		results.PlainTransaction: call(1, time.Second), "plain batch": call(100, 2*time.Second), "batch": call(100, 4*time.Second),
	}})
	require.Equal(t, []float64{2, 0.5, 25}, []float64{f.Latency.Median, f.Throughput.Median, f.Gain.Median})
}

// Each contender alone: what it reports is what the tables hold, and the same ids again are duplicates to those that
// make records.
func TestContenders(t *testing.T) {
	t.Parallel()
	l := newTestLab(t)
	c, err := l.newClient(t.Context(), loopback, 2, nil)
	require.NoError(t, err)
	defer c.close()
	for _, contender := range c.contenders() {
		t.Run(contender.Name, func(t *testing.T) { requireCounted(t, l, contender) })
	}
}

func requireCounted(t *testing.T, l *lab, c contender) {
	t.Helper()
	require.NoError(t, l.truncate(t.Context()))
	ids := source{}.take(c.Batch)
	got, err := c.deliver(t.Context(), ids)
	require.NoError(t, err)
	require.Equal(t, tally{processed: c.Batch}, got)
	if !c.records() {
		require.NoError(t, l.audit(t.Context(), c.Batch, 0))
		return
	}
	require.NoError(t, l.audit(t.Context(), c.Batch, c.Batch))
	require.Error(t, l.audit(t.Context(), c.Batch, c.Batch+1), "an audit that cannot fail proves nothing")
	got, err = c.deliver(t.Context(), ids)
	require.NoError(t, err)
	require.Equal(t, tally{duplicates: c.Batch}, got)
	require.NoError(t, l.audit(t.Context(), c.Batch, c.Batch))
}

// A delayed connection takes the added time for a round trip, and no less; how much more is the machine's business.
func TestProxyDelays(t *testing.T) {
	t.Parallel()
	l := newTestLab(t)
	pool, err := l.pool(t.Context(), fiveMilli, 1, nil)
	require.NoError(t, err)
	defer pool.Close()
	var took []float64
	require.NoError(t, ping(t.Context(), pool, &took))
	took = nil
	require.NoError(t, ping(t.Context(), pool, &took))
	require.GreaterOrEqual(t, took[0], 5.0)
}

// A proxy whose server is gone closes the client's connection too.
func TestProxyEndsBothSides(t *testing.T) {
	t.Parallel()
	l := newTestLab(t)
	pool, err := l.pool(t.Context(), oneMilli, 1, nil)
	require.NoError(t, err)
	defer pool.Close()
	_, err = pool.Exec(t.Context(), `SELECT pg_terminate_backend(pg_backend_pid())`)
	require.Error(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	require.NoError(t, pool.Ping(ctx), "a new connection works")
}

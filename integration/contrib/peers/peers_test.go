package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/txidem/txidem-go/integration/bench/cputime"
	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// Watermill's map has a goroutine that nothing ends.
func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Leaks: []goleak.Option{goleak.IgnoreAnyFunction(
		"github.com/ThreeDotsLabs/watermill/message/router/middleware.(*mapExpiringKeyRepository).cleanOutLoop")}})
}

// The whole run, at a size that says nothing about times.
func TestRun(t *testing.T) {
	t.Parallel()
	p := plan{rounds: 1, slice: time.Millisecond, copies: 4, pause: 20 * time.Millisecond}
	r, err := measure(t.Context(), testdb.New(t).DSN(), p)
	require.NoError(t, err)
	present := len(peers())
	require.Len(t, r.Costs, present)
	require.Len(t, r.Effects, present)
	for _, c := range r.Costs {
		require.Positive(t, c.P50, c.Contender)
		require.Equal(t, c.CPU.Missing == "", c.CPU.Client+c.CPU.Server > 0, c.Contender)
	}
	require.Equal(t, results.Effects{Contender: plainName, Deliveries: 4, Concurrent: 4, Failed: 1, Restarted: 2}, r.Effects[0])
	require.Equal(t, results.Effects{Contender: libraryName, Deliveries: 4, Concurrent: 1, Failed: 1, Restarted: 1}, r.Effects[1])

	file := filepath.Join(t.TempDir(), "result.json")
	require.NoError(t, results.Write(file, r))
	written, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, json.Valid(written))
}

// Ratios are taken within each round.
func TestCost(t *testing.T) {
	t.Parallel()
	took := func(micros ...int) *lane {
		l := &lane{contender: &contender{}}
		for _, n := range micros {
			d := time.Duration(n) * time.Microsecond
			l.p50s = append(l.p50s, d.Seconds()*1000)
			l.cpu.Add(cputime.Spent{Client: d, Server: d}, 2, "")
		}
		return l
	}
	c := took(300, 300, 6000).cost(took(100, 100, 1000))
	require.InDelta(t, 0.3, c.P50, 1e-9)
	require.InDelta(t, 3, c.Latency.Median, 1e-9)
	require.InDelta(t, 150, c.CPU.Client, 1e-9)
	require.InDelta(t, 150, c.CPU.Server, 1e-9)
	require.InDelta(t, 3, c.CPU.Ratio.Median, 1e-9)
}

// Where processor time cannot be read there is no number.
func TestNotMeasurable(t *testing.T) {
	t.Parallel()
	l := &lane{contender: &contender{}, p50s: []float64{1}}
	l.cpu.Add(cputime.Spent{}, 1, "no /proc here")
	r := &results.Peers{Costs: []results.PeerCost{l.cost(l)}}
	require.Regexp(t, `1\.00 +(\| n/a +){3}\| no /proc here`, results.Format(r.Tables()))
}

package results

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/bench/cputime"
)

// The expected ranks are the critical values of the two-sided sign test, plus one.
func TestBoundRank(t *testing.T) {
	t.Parallel()
	for n, want := range map[int]int{1: 0, 5: 0, 6: 1, 9: 2, 20: 6, 50: 18, 100: 40, 2000: 956} {
		require.Equal(t, want, boundRank(n), "%d samples", n)
	}
}

func TestPairedCancelsDriftAndIgnoresAnOutlier(t *testing.T) {
	t.Parallel()
	baseline := []float64{10, 10, 10, 10, 100, 100, 100, 100, 100}
	values := []float64{19, 20, 21, 18, 200, 200, 220, 200, 9000}
	require.Equal(t, Ratio{Median: 2, Low: 1.9, High: 2.2}, Paired(values, baseline))
	require.Equal(t, Ratio{Median: 2}, Paired(values[:3], baseline[:3]))
}

func TestNoiseIsMarked(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]Ratio{
		"0.97 (0.94–1.02, within noise)": {0.97, 0.94, 1.02},
		"1.02 (1.00–1.04, within noise)": {1.02, 1.003, 1.04},
		"0.97 (0.95–0.99)":               {0.97, 0.95, 0.99},
		"75.0 (9.00–1,200)":              {75, 9, 1200},
		"0.97 (no interval)":             {Median: 0.97},
	} {
		require.Equal(t, want, r.String())
	}
	require.Equal(t, "-0.4 ± 0.5% (within noise)", Metric{Change: Change{-0.4, 0.5}}.change())
	require.Equal(t, "-0.6 ± 0.5%", Metric{Change: Change{-0.6, 0.5}}.change())
}

// CPU time that cannot be read is reported with its reason, and never as a number.
func TestMissingCPUTime(t *testing.T) {
	t.Parallel()
	var complete, partial CPUTurns
	complete.Add(cputime.Spent{Client: time.Millisecond, Server: 2 * time.Millisecond}, 10, "")
	partial.Add(cputime.Spent{Client: time.Millisecond}, 10, "no /proc here")
	require.Equal(t, []string{"100", "200", "n/a"}, complete.Summary(&partial).cells())
	require.Equal(t, []string{"n/a", "n/a", "no /proc here"}, partial.Summary(&complete).cells())
	written, err := json.Marshal(partial.Summary(&complete))
	require.NoError(t, err)
	require.JSONEq(t, `{"not_measurable": "no /proc here"}`, string(written))
}

package regression

import (
	"testing"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/txidem/txidem-go/integration/bench/results"
)

func summarize(trials []trial) results.Comparison {
	c := results.Comparison{Trials: len(trials)}
	for s, scenario := range scenarios {
		for d, delivery := range deliveries {
			of := func(metric int) series { return newSeries(trials, s, d, metric) }
			c.Scenarios = append(c.Scenarios, results.Scenario{
				API: scenario.name, Delivery: delivery,
				RoundTrips: of(roundTrips).means(), Latency: of(latency).means(), WALBytes: of(walBytes).means(),
				ClientCPU: of(clientCPU).changes(), TotalCPU: of(totalCPU).changes(),
			})
		}
	}
	return c
}

// series holds one value per side and trial.
type series [sides][]float64

func newSeries(trials []trial, scenario, delivery, metric int) (s series) {
	for _, t := range trials {
		for side := range sides {
			s[side] = append(s[side], t[side][scenario][delivery][metric])
		}
	}
	return s
}

func (s series) means() results.Metric {
	return results.Metric{Before: stat.Mean(s[before], nil), After: stat.Mean(s[after], nil)}
}

func (s series) changes() results.Metric {
	m := s.means()
	m.Change, m.Control = s.change(after), s.change(control)
	return m
}

// change returns a side's mean change from the baseline of the same trial, with its 95 % confidence interval.
func (s series) change(side int) results.Change {
	ratios := floats.DivTo(make([]float64, len(s[side])), s[side], s[before])
	mean, deviation := stat.MeanStdDev(ratios, nil)
	n := float64(len(ratios))
	margin := distuv.StudentsT{Sigma: 1, Nu: n - 1}.Quantile(0.975) * stat.StdErr(deviation, n)
	return results.Change{Percent: 100 * (mean - 1), Margin: 100 * margin}
}

func TestChangeCancelsDriftBetweenTrials(t *testing.T) {
	t.Parallel()
	s := series{before: {100, 200, 400}, after: {101, 204, 412}}
	require.Equal(t, "+2.0 ± 2.5%", s.change(after).String()) // t(0.975, 2) = 4.303, times 1 % / √3
}

package regression

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// table formats the results as Markdown.
func table(trials []trial) string {
	var out strings.Builder
	out.WriteString("| API | delivery | round trips | WAL bytes | CPU µs | CPU change | A/A control | latency µs | latency change |\n")
	out.WriteString("|---|---|---|---|---|---|---|---|---|\n")
	for s, scenario := range scenarios {
		for d, delivery := range deliveries {
			of := func(metric int) series { return newSeries(trials, s, d, metric) }
			fmt.Fprintf(&out, "| %s |\n", strings.Join([]string{
				scenario, delivery, of(roundTrips).means(2), of(walBytes).means(0),
				of(cpuTime).means(1), of(cpuTime).change(after), of(cpuTime).change(control),
				of(latency).means(0), of(latency).change(after),
			}, " | "))
		}
	}
	return out.String()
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

func (s series) means(decimals int) string {
	return fmt.Sprintf("%.*f → %.*f", decimals, stat.Mean(s[before], nil), decimals, stat.Mean(s[after], nil))
}

// change formats a side's mean change from the baseline of the same trial, with its 95 % confidence interval.
func (s series) change(side int) string {
	ratios := floats.DivTo(make([]float64, len(s[side])), s[side], s[before])
	mean, deviation := stat.MeanStdDev(ratios, nil)
	n := float64(len(ratios))
	margin := distuv.StudentsT{Sigma: 1, Nu: n - 1}.Quantile(0.975) * stat.StdErr(deviation, n)
	return fmt.Sprintf("%+.1f ± %.1f %%", 100*(mean-1), 100*margin)
}

func TestChangeCancelsDriftBetweenTrials(t *testing.T) {
	t.Parallel()
	s := series{before: {100, 200, 400}, after: {101, 204, 412}}
	require.Equal(t, "+2.0 ± 2.5 %", s.change(after)) // t(0.975, 2) = 4.303, times 1 % / √3
}

package main

import (
	"slices"
	"time"

	"gonum.org/v1/gonum/stat"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// figuresOf summarizes a contender's turns and compares each with its baseline's turn in the same round.
func figuresOf(c results.Contender, rounds []round) results.Figures {
	var all stretch
	for _, r := range rounds {
		all.add(*r[c.Name])
	}
	against := func(baseline string, value func(*stretch) float64) results.Ratio {
		var own, base []float64
		for _, r := range rounds {
			own, base = append(own, value(r[c.Name])), append(base, value(r[baseline]))
		}
		return results.Paired(own, base)
	}
	f := results.Figures{Contender: c, Timing: all.timing(), Gain: against(results.PlainTransaction, (*stretch).perSecond)}
	if c.Baseline != "" {
		f.Latency, f.Throughput = against(c.Baseline, (*stretch).p50), against(c.Baseline, (*stretch).perSecond)
	}
	return f
}

func (s *stretch) timing() results.Timing {
	p99 := stat.Quantile(0.99, stat.Empirical, sortedMillis(s.times), nil)
	return results.Timing{Deliveries: len(s.times), P50: s.p50(), P99: p99, PerSecond: s.perSecond()}
}

func (s *stretch) p50() float64 { return results.Median(sortedMillis(s.times)) }

func sortedMillis(times []time.Duration) []float64 {
	ms := make([]float64, len(times))
	for i, t := range times {
		ms[i] = t.Seconds() * 1000
	}
	slices.Sort(ms)
	return ms
}

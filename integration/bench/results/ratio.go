package results

import (
	"fmt"
	"math"
	"slices"
)

// Ratio is the median ratio of two contenders over paired rounds. Low and High bound its 95% confidence interval. They are
// zero with fewer than six rounds, which cannot give one.
type Ratio struct {
	Median float64 `json:"median"`
	Low    float64 `json:"low,omitempty"`
	High   float64 `json:"high,omitempty"`
}

// Paired divides each value by the baseline's value of the same round, so that a slowdown of the whole machine cancels out.
func Paired(values, baseline []float64) Ratio {
	ratios := make([]float64, len(values))
	for i := range values {
		ratios[i] = values[i] / baseline[i]
	}
	slices.Sort(ratios)
	r := Ratio{Median: Median(ratios)}
	if k := boundRank(len(ratios)); k > 0 {
		r.Low, r.High = ratios[k-1], ratios[len(ratios)-k]
	}
	return r
}

// boundRank returns the largest k for which the kth smallest and kth largest of n samples enclose the true median with 95%
// confidence. The number of samples below the median is binomial, whatever their distribution.
func boundRank(n int) int {
	logMass, tail := -float64(n)*math.Ln2, 0.0
	for k := 0; ; k++ {
		if tail += math.Exp(logMass); tail > 0.025 {
			return k
		}
		logMass += math.Log(float64(n-k) / float64(k+1))
	}
}

// Median returns the median of values, which must not be empty.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// String returns the median and its interval. It says "within noise" if the interval, as printed, includes 1.
func (r Ratio) String() string {
	switch {
	case r.Median == 0:
		return none
	case r.High == 0:
		return decimal(r.Median) + " (no interval)"
	case r.Low < 1.005 && r.High > 0.995:
		return fmt.Sprintf("%s (%s–%s, within noise)", decimal(r.Median), decimal(r.Low), decimal(r.High))
	default:
		return fmt.Sprintf("%s (%s–%s)", decimal(r.Median), decimal(r.Low), decimal(r.High))
	}
}

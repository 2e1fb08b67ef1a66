package results

import (
	"time"

	"github.com/txidem/txidem-go/integration/bench/cputime"
)

// CPU is the median CPU time per message, in microseconds.
type CPU struct {
	Client  float64 `json:"client_us,omitempty"`
	Server  float64 `json:"server_us,omitempty"`
	Ratio   Ratio   `json:"to_baseline,omitzero"`     // of client plus server
	Missing string  `json:"not_measurable,omitempty"` // if set, the reason why the other fields are not
}

// CPUTurns collects a contender's CPU time per message, one value per round.
type CPUTurns struct {
	client, server, total []float64
	missing               string
}

// Add records a turn. missing is the result of [cputime.Meter.Missing].
func (t *CPUTurns) Add(spent cputime.Spent, messages int, missing string) {
	perMessage := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(messages) }
	t.client = append(t.client, perMessage(spent.Client))
	t.server = append(t.server, perMessage(spent.Server))
	t.total = append(t.total, perMessage(spent.Client+spent.Server))
	if missing != "" {
		t.missing = missing
	}
}

// Summary returns the medians, and the ratio to baseline unless that is t itself.
func (t *CPUTurns) Summary(baseline *CPUTurns) CPU {
	if t.missing != "" {
		return CPU{Missing: t.missing}
	}
	c := CPU{Client: Median(t.client), Server: Median(t.server)}
	if baseline != t && baseline.missing == "" {
		c.Ratio = Paired(t.total, baseline.total)
	}
	return c
}

// cells returns the client's time, the server's time and the ratio.
func (c CPU) cells() []string {
	if c.Missing != "" {
		return []string{none, none, c.Missing}
	}
	return []string{decimal(c.Client), decimal(c.Server), c.Ratio.String()}
}

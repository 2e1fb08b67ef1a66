package results

import (
	"fmt"
	"math"
)

// Regression is the result of make bench/regression.
type Regression struct {
	Baseline   string     `json:"baseline"`
	PostgreSQL string     `json:"postgresql"`
	Standalone Comparison `json:"standalone,omitzero"`
	Standby    Comparison `json:"standby,omitzero"`
}

// Comparison holds all scenarios on one server.
type Comparison struct {
	Trials    int        `json:"trials"`
	Scenarios []Scenario `json:"scenarios"`
}

// Scenario compares one kind of delivery in the baseline commit and the working tree.
type Scenario struct {
	API        string `json:"api"`
	Delivery   string `json:"delivery"`
	RoundTrips Metric `json:"round_trips"`   // per call
	Latency    Metric `json:"latency_us"`    // per call
	WALBytes   Metric `json:"wal_bytes"`     // per message
	ClientCPU  Metric `json:"client_cpu_us"` // per message
	TotalCPU   Metric `json:"total_cpu_us"`  // per message, client plus server
}

// Metric holds the means of both builds and the change between them. Control is the change between two instances of the
// baseline. The changes are set for CPU time only.
type Metric struct {
	Before  float64 `json:"before"`
	After   float64 `json:"after"`
	Change  Change  `json:"change,omitzero"`
	Control Change  `json:"control,omitzero"`
}

// Change is a mean relative change and the half-width of its 95% confidence interval, in percent.
type Change struct {
	Percent float64 `json:"percent"`
	Margin  float64 `json:"margin"`
}

func (c Change) String() string { return fmt.Sprintf("%+.1f ± %.1f%%", c.Percent, c.Margin) }

func (m Metric) means(format func(float64) string) string { return arrow(m.Before, m.After, format) }

func (m Metric) change() string {
	if math.Abs(m.Change.Percent) <= m.Change.Margin {
		return m.Change.String() + " (within noise)"
	}
	return m.Change.String()
}

// Tables returns the comparison on each server.
func (r *Regression) Tables() []Table { return []Table{r.standaloneTable(), r.standbyTable()} }

func (r *Regression) caption(server string, c Comparison) string {
	return fmt.Sprintf("Commit %s → this version, %s (%s, %d trials). Times and bytes are per message unless noted:",
		r.Baseline, server, postgreSQL(r.PostgreSQL), c.Trials)
}

func (r *Regression) standaloneTable() Table {
	t := Table{
		name:    "regression",
		caption: r.caption("without a standby", r.Standalone),
		header: []string{
			"API", "Delivery", "Round trips per call", "WAL bytes",
			"Client CPU (µs)", "Change", "Control", "Client + server CPU (µs)", "Change", "Control",
		},
	}
	for _, s := range r.Standalone.Scenarios {
		t.add(s.API, s.Delivery, s.RoundTrips.means(decimal), s.WALBytes.means(whole),
			s.ClientCPU.means(decimal), s.ClientCPU.change(), s.ClientCPU.Control.String(),
			s.TotalCPU.means(decimal), s.TotalCPU.change(), s.TotalCPU.Control.String())
	}
	return t
}

func (r *Regression) standbyTable() Table {
	t := Table{
		name:    "standby",
		caption: r.caption("with a synchronous standby", r.Standby),
		header:  []string{"API", "Delivery", "Round trips per call", "Latency per call (µs)", "WAL bytes", "Client + server CPU (µs)", "Change"},
	}
	for _, s := range r.Standby.Scenarios {
		t.add(s.API, s.Delivery, s.RoundTrips.means(decimal), s.Latency.means(whole), s.WALBytes.means(whole),
			s.TotalCPU.means(decimal), s.TotalCPU.change())
	}
	return t
}

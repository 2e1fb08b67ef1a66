package results

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// Peers is the result of make bench/peers.
type Peers struct {
	Go         string            `json:"go"`
	Cores      int               `json:"cores"`
	PostgreSQL string            `json:"postgresql"`
	Modules    map[string]string `json:"modules"` // the versions of the other libraries
	Costs      []PeerCost        `json:"costs"`
	Effects    []Effects         `json:"effects"`
}

// PeerCost is a library's cost per message with one consumer. Its baseline is a plain transaction.
type PeerCost struct {
	Contender string  `json:"contender"`
	P50       float64 `json:"p50_ms"`
	Latency   Ratio   `json:"p50_to_baseline,omitzero"`
	CPU       CPU     `json:"cpu"`
}

// Effects counts the effects of one message that was delivered more than once. The correct count is always 1.
type Effects struct {
	Contender  string `json:"contender"`
	Deliveries int    `json:"concurrent_deliveries"`
	Concurrent int    `json:"effects_of_concurrent_deliveries"`
	Errors     int    `json:"errors_of_concurrent_deliveries"`
	Failed     int    `json:"effects_after_a_failed_delivery"`
	Restarted  int    `json:"effects_after_a_restart"`
}

// Tables returns the effects and the costs.
func (p *Peers) Tables() []Table { return []Table{p.effectsTable(), p.costTable()} }

func (p *Peers) effectsTable() Table {
	var versions []string
	for _, module := range slices.Sorted(maps.Keys(p.Modules)) {
		versions = append(versions, path.Base(module)+" "+p.Modules[module])
	}
	t := Table{
		name:    "peer-effects",
		caption: "Rows written for one message; the correct number is 1 (" + strings.Join(versions, ", ") + "):",
		header:  []string{"Library", "Concurrent deliveries", "Redelivery after a handler error", "Redelivery after a restart"},
	}
	for _, e := range p.Effects {
		concurrent := fmt.Sprintf("%d (%d deliveries, %d failed)", e.Concurrent, e.Deliveries, e.Errors)
		t.add(e.Contender, concurrent, whole(e.Failed), whole(e.Restarted))
	}
	return t
}

func (p *Peers) costTable() Table {
	t := Table{
		name: "peer-cost",
		caption: fmt.Sprintf("Cost per message with one consumer on loopback; ratios are to the plain transaction (%s, %d cores):",
			postgreSQL(p.PostgreSQL), p.Cores),
		header: []string{"Library", "p50 (ms)", "Latency ratio", "Client CPU (µs)", "Server CPU (µs)", "CPU time ratio"},
	}
	for _, c := range p.Costs {
		t.add(append([]string{c.Contender, decimal(c.P50), c.Latency.String()}, c.CPU.cells()...)...)
	}
	return t
}

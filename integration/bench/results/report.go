package results

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Report is the result of make bench, bench/size or bench/retention. Each fills in its own parts.
type Report struct {
	Machine   Machine    `json:"machine"`
	Delays    []Delay    `json:"delays,omitempty"`
	Costs     []Cost     `json:"costs,omitempty"`
	Efforts   []Effort   `json:"efforts,omitempty"`
	Cells     []Cell     `json:"cells,omitempty"`
	Claims    []Claims   `json:"claims,omitempty"`
	Retention *Retention `json:"retention,omitempty"`
}

// Machine describes the hardware and software of a run.
type Machine struct {
	CPU        string            `json:"cpu"`
	Cores      int               `json:"cores"`
	OS         string            `json:"os"`
	Go         string            `json:"go"`
	PostgreSQL string            `json:"postgresql"`
	Settings   map[string]string `json:"settings"`
}

// Delay is the time that the proxy was measured to add to a round trip.
type Delay struct {
	Network string  `json:"network"`
	Added   float64 `json:"added_p50_ms"`
}

// Tables returns the tables of the parts that were measured.
func (r *Report) Tables() []Table {
	var all []Table
	if len(r.Cells) > 0 {
		all = append(all, r.machineTable(), r.costTable(), r.baselineTable(), r.latencyTable(), r.throughputTable(),
			r.cpuTable(), r.partitionsTable(), r.gainTable(), r.inboxTable(), r.headlineTable())
	}
	if len(r.Claims) > 0 {
		all = append(all, r.claimsTable(), r.capacityTable())
	}
	if r.Retention != nil {
		all = append(all, r.removalTable(), r.impactTable(), r.vacuumTable())
	}
	return all
}

func (m Machine) summary() string {
	return fmt.Sprintf("%s, %d cores of %s", postgreSQL(m.PostgreSQL), m.Cores, m.CPU)
}

// postgreSQL formats a server_version without the packager's suffix.
func postgreSQL(version string) string {
	number, _, _ := strings.Cut(version, " ")
	return "PostgreSQL " + number
}

func (r *Report) machineTable() Table {
	m := r.Machine
	t := Table{name: "machine", caption: "Environment of `make bench`:", header: []string{"Item", "Value"}}
	t.add("Server", m.summary())
	t.add("Operating system", m.OS)
	t.add("Go", m.Go)
	for _, name := range slices.Sorted(maps.Keys(m.Settings)) {
		t.add("`"+name+"`", m.Settings[name])
	}
	for _, d := range r.Delays {
		t.add("Measured delay at "+d.Network, decimal(d.Added)+" ms")
	}
	return t
}

package results

import (
	"fmt"
	"slices"
)

// addCells adds a column for each cell. Each row must start with a contender's name.
func (t *Table) addCells(cells []Cell, value func(Figures) string) {
	for _, c := range cells {
		title := c.Network
		if c.Workers > 1 {
			title = fmt.Sprintf("%s, %d workers", c.Network, c.Workers)
		}
		t.header = append(t.header, title)
		for i, row := range t.rows {
			t.rows[i] = append(row, value(find(c.Figures, row[0])))
		}
	}
}

func (r *Report) serialCells() []Cell {
	return slices.DeleteFunc(slices.Clone(r.Cells), func(c Cell) bool { return c.Workers > 1 })
}

func (r *Report) concurrentCells() []Cell {
	return slices.DeleteFunc(slices.Clone(r.Cells), func(c Cell) bool { return c.Workers == 1 })
}

// apiTable starts a table with a row for each API and its baseline.
func (r *Report) apiTable(name, caption string) Table {
	t := Table{name: name, caption: caption, header: []string{"API", "Baseline"}}
	for _, c := range r.contenders(API) {
		t.add(c.Name, c.Baseline)
	}
	return t
}

func (r *Report) latencyTable() Table {
	t := r.apiTable("latency", "Median latency with one worker, as a multiple of the baseline's (lower is better):")
	t.addCells(r.serialCells(), func(f Figures) string { return f.Latency.String() })
	return t
}

func (r *Report) throughputTable() Table {
	t := r.apiTable("throughput", "Messages per second, as a multiple of the baseline's (higher is better):")
	t.addCells(r.concurrentCells(), func(f Figures) string { return fmt.Sprintf("%s; %s/s", f.Throughput, whole(f.PerSecond)) })
	return t
}

func (r *Report) baselineTable() Table {
	t := Table{name: "baselines", caption: "Median latency of the baselines, in milliseconds per call:", header: []string{"Baseline"}}
	for _, c := range r.contenders(Baseline) {
		t.add(c.Name)
	}
	t.addCells(r.serialCells(), func(f Figures) string { return decimal(f.P50) })
	return t
}

func (r *Report) gainTable() Table {
	t := Table{
		name:    "gain",
		caption: "Messages per second with one worker, as a multiple of **one plain transaction per message** (higher is better):",
		header:  []string{"Method", "Deduplicates"},
	}
	for _, c := range r.contenders(API) {
		if c.Name == WrapPipeline || c.Batch > 1 {
			t.add(c.Name, "Yes")
			t.add(c.Baseline, "No")
		}
	}
	t.addCells([]Cell{r.Cell(Loopback), r.Cell(OneMilli)}, func(f Figures) string { return f.Gain.String() })
	return t
}

func (r *Report) costTable() Table {
	t := Table{
		name:    "cost",
		caption: "Median round trips per call and WAL bytes per message, including the handler's write:",
		header:  []string{"API", "Round trips (baseline)", "WAL bytes (baseline)", "Duplicate: round trips", "Duplicate: WAL bytes"},
	}
	for _, c := range r.contenders(API) {
		own, base := find(r.Costs, c.Name), find(r.Costs, c.Baseline)
		t.add(c.Name, withBaseline(own.RoundTrips, base.RoundTrips), withBaseline(own.WALBytes, base.WALBytes),
			whole(own.DuplicateRoundTrips), whole(own.DuplicateWALBytes))
	}
	return t
}

func withBaseline(own, base float64) string { return fmt.Sprintf("%s (%s)", whole(own), whole(base)) }

func (r *Report) cpuTable() Table        { return r.effortTable("cpu", API) }
func (r *Report) partitionsTable() Table { return r.effortTable("partitions", Partitioned) }

func (r *Report) effortTable(name string, g Group) Table {
	t := Table{
		name:    name,
		caption: "CPU time per message with one worker, on loopback with `synchronous_commit=off`:",
		header:  []string{"API", "Baseline", "Client (µs)", "Server (µs)", "Total, as a multiple of the baseline's"},
	}
	for _, c := range r.contenders(g) {
		t.add(append([]string{c.Name, c.Baseline}, find(r.Efforts, c.Name).CPU.cells()...)...)
	}
	return t
}

var headliners = []string{Wrap, WrapPipeline, WrapBatch100}

func (r *Report) headlineTable() Table {
	return r.overview("headline", "API", headliners)
}

// inboxTable shows each of the main APIs with its equivalents in plain SQL.
func (r *Report) inboxTable() Table {
	var names []string
	for _, name := range headliners {
		names = append(names, name)
		for _, c := range r.contenders(Inbox) {
			if c.Baseline == find(r.Costs, name).Baseline {
				names = append(names, c.Name)
			}
		}
	}
	return r.overview("inbox", "Method", names)
}

func (r *Report) overview(name, subject string, contenders []string) Table {
	t := Table{
		name: name,
		caption: "Cost of a first delivery as a multiple of the same work without deduplication, with 95% confidence intervals " +
			"(`make bench`: one worker, one row per message, " + r.Machine.summary() +
			"; CPU time with `synchronous_commit=off`):",
		header: []string{subject, "Baseline", "Extra round trips", "Latency at " + OneMilli, "Latency on loopback", "CPU time"},
	}
	for _, contender := range contenders {
		c := find(r.Costs, contender)
		t.add(c.Name, c.Baseline, whole(c.RoundTrips-find(r.Costs, c.Baseline).RoundTrips),
			find(r.Cell(OneMilli).Figures, c.Name).Latency.String(), find(r.Cell(Loopback).Figures, c.Name).Latency.String(),
			find(r.Efforts, c.Name).CPU.Ratio.String())
	}
	return t
}

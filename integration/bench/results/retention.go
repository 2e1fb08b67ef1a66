package results

import "fmt"

// Retention describes how maintenance affects concurrent deliveries.
type Retention struct {
	Records  int       `json:"records"`
	Workers  int       `json:"workers"`
	Removals []Removal `json:"removals"`
	Vacuums  []Vacuum  `json:"vacuums"`
}

// Removal is one maintenance operation, on a table of its own.
type Removal struct {
	How     string  `json:"how"`
	Before  Timing  `json:"before"`
	During  Timing  `json:"during"`
	Deleted int64   `json:"deleted"` // or copied, by Move
	Seconds float64 `json:"seconds"`

	// WALBytes is an estimate per record: all WAL, less what as many deliveries wrote before the operation.
	WALBytes    float64 `json:"wal_bytes"`
	LongestWait float64 `json:"longest_lock_wait_ms"` // of any session, sampled from pg_locks

	// The VACUUM that follows, if the operation needs one. Its bytes are per record.
	VacuumSeconds float64 `json:"vacuum_seconds"`
	VacuumBytes   float64 `json:"vacuum_wal_bytes"`
}

// Vacuum is the cost of vacuuming each time that Share of a table has been replaced by new records.
type Vacuum struct {
	Share   float64 `json:"share"`
	Rounds  int     `json:"rounds"`
	Seconds float64 `json:"seconds_a_million_removed"`
	Bytes   float64 `json:"wal_bytes_a_record_removed"`
	Size    float64 `json:"size"` // of table and index, as a multiple of their initial size
}

func (r *Report) removalTable() Table {
	t := Table{
		name:    "removal",
		caption: "Cost of the operation (`make bench/retention`: " + r.Machine.summary() + "):",
		header:  []string{"Operation", "Records", "Seconds", "WAL bytes per record", "VACUUM afterwards"},
	}
	for _, op := range r.Retention.Removals {
		vacuum := none
		if op.VacuumSeconds > 0 {
			vacuum = fmt.Sprintf("%s s, %s WAL bytes per record", decimal(op.VacuumSeconds), whole(op.VacuumBytes))
		}
		t.add(op.How, whole(op.Deleted), decimal(op.Seconds), whole(max(op.WALBytes, 0)), vacuum)
	}
	return t
}

func (r *Report) impactTable() Table {
	t := Table{
		name:    "impact",
		caption: fmt.Sprintf("Deliveries by %d workers, before → during the operation:", r.Retention.Workers),
		header:  []string{"Operation", "p50 (ms)", "p99 (ms)", "Messages per second", "Deliveries during", "Longest lock wait (ms)"},
	}
	for _, op := range r.Retention.Removals {
		b, d := op.Before, op.During
		t.add(op.How, arrow(b.P50, d.P50, decimal), arrow(b.P99, d.P99, decimal), arrow(b.PerSecond, d.PerSecond, whole),
			whole(d.Deliveries), whole(op.LongestWait))
	}
	return t
}

func (r *Report) vacuumTable() Table {
	t := Table{
		name:    "vacuum",
		caption: fmt.Sprintf("VACUUM of a table of %s records at autovacuum's default pace:", whole(r.Retention.Records)),
		header: []string{
			"Share swept between runs", "Seconds per million records removed", "WAL bytes per record removed",
			"Size, as a multiple of the initial size",
		},
	}
	for _, v := range r.Retention.Vacuums {
		t.add(whole(v.Share*100)+"%", decimal(v.Seconds), whole(v.Bytes), decimal(v.Size))
	}
	return t
}

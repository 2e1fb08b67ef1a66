package main

import "time"

// plan says what is measured and how long.
type plan struct {
	cells    []cell
	cellTime time.Duration // of each cell
	costs    int           // deliveries of each contender whose round trips and WAL bytes are counted
	pings    int           // round trips that measure a proxy's delay

	effortTurns int           // rounds in which CPU time is measured
	effortSlice time.Duration // the approximate length of a turn in them

	tables      []int // records in the tables that are claimed in
	claims      int   // in each table and phase
	afterChkpnt int   // claims in each table right after a checkpoint

	retention int           // records in a table half of which has expired
	quiet     time.Duration // of deliveries before that half is removed
	only      string        // the part that is measured; all of them when it is empty
}

// fullPlan takes about six minutes. Short turns give many paired rounds; concurrent workers need longer ones to overlap.
func fullPlan() plan {
	const short, long = 30 * time.Millisecond, 100 * time.Millisecond
	return plan{
		cells: []cell{
			{loopback, 1, short},
			{asyncLoop, 1, short},
			{oneMilli, 1, short},
			{fiveMilli, 1, short},
			{loopback, 16, long},
			{oneMilli, 16, long},
		},
		cellTime: 40 * time.Second, costs: 200, pings: 200,
		effortTurns: 100, effortSlice: short,
	}
}

// quickPlan takes about a minute.
func quickPlan() plan {
	p := fullPlan()
	p.cellTime, p.costs, p.pings, p.effortTurns = 6*time.Second, 20, 50, 12
	return p
}

// sizePlan is for a quarter of an hour, most of which fills tables.
func sizePlan() plan {
	return plan{tables: []int{0, 1_000_000, 10_000_000}, claims: 2000, afterChkpnt: 500}
}

// retentionPlan is for ten minutes with 10 M records, most of which fill tables.
func retentionPlan(records int, only string) plan {
	return plan{retention: records, quiet: 20 * time.Second, only: only}
}

// has reports whether a part is to be measured.
func (p plan) has(part string) bool { return p.only == "" || p.only == part }

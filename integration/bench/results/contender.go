package results

// Group selects the tables that show a contender.
type Group string

// The groups of contenders.
const (
	Baseline    Group = "baseline"    // no deduplication
	API         Group = "api"         // txidem on the default layout
	Partitioned Group = "partitioned" // txidem on a partitioned table
	Inbox       Group = "inbox"       // deduplication in plain SQL
)

// The contenders and networks that tables select by name.
const (
	PlainTransaction = "Plain transaction"
	Wrap             = "Wrap"
	WrapPipeline     = "WrapPipeline"
	WrapBatch100     = "WrapBatch of 100"

	Loopback = "Loopback"
	OneMilli = "1 ms RTT"
)

// Contender identifies a way of processing messages, and the contender that its ratios refer to.
type Contender struct {
	Name     string `json:"contender"`
	Group    Group  `json:"group"`
	Baseline string `json:"baseline,omitempty"`
	Batch    int    `json:"batch"` // messages per call
}

// Cost holds the round trips per call and the WAL bytes per message, for effect, record and commit together. They are
// medians, which leave out occasional costs such as a page split.
type Cost struct {
	Contender
	RoundTrips          float64 `json:"round_trips"`
	WALBytes            float64 `json:"wal_bytes"`
	DuplicateRoundTrips float64 `json:"duplicate_round_trips"`
	DuplicateWALBytes   float64 `json:"duplicate_wal_bytes"`
}

// Effort is a contender's CPU time with one worker, on loopback with synchronous_commit=off.
type Effort struct {
	Contender
	CPU CPU `json:"cpu"`
}

// Cell holds the figures of all contenders for one network and number of workers.
type Cell struct {
	Network string    `json:"network"`
	Workers int       `json:"workers"`
	Rounds  int       `json:"rounds,omitempty"`
	Figures []Figures `json:"figures"`
}

// Figures are a contender's measurements in one cell.
type Figures struct {
	Contender
	Timing
	Latency    Ratio `json:"p50_to_baseline,omitzero"`
	Throughput Ratio `json:"throughput_to_baseline,omitzero"`
	Gain       Ratio `json:"throughput_to_plain_transaction,omitzero"`
}

// Timing summarizes the durations of a series of calls.
type Timing struct {
	Deliveries int     `json:"deliveries"`
	P50        float64 `json:"p50_ms"`
	P99        float64 `json:"p99_ms"`
	PerSecond  float64 `json:"messages_per_second"`
}

// Cell returns the cell of a network with one worker, or an empty one.
func (r *Report) Cell(network string) Cell {
	for _, c := range r.Cells {
		if c.Network == network && c.Workers == 1 {
			return c
		}
	}
	return Cell{Network: network}
}

func (c Contender) name() string { return c.Name }

// find returns a contender's measurement, or the zero value.
func find[M interface{ name() string }](all []M, name string) (found M) {
	for _, m := range all {
		if m.name() == name {
			return m
		}
	}
	return found
}

// contenders lists the members of a group in the order of the run.
func (r *Report) contenders(g Group) []Contender {
	var all []Contender
	for _, e := range r.Efforts {
		if e.Group == g {
			all = append(all, e.Contender)
		}
	}
	return all
}

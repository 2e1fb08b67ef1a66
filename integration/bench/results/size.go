package results

import "fmt"

// IDKind says how message ids are generated.
type IDKind string

// The kinds of ids: UUIDv4 and UUIDv7.
const (
	RandomIDs  IDKind = "random"
	OrderedIDs IDKind = "time-ordered"
)

// Claims describes the claim statement alone, without BEGIN and COMMIT, in a table of one size.
type Claims struct {
	Records    int     `json:"records"`
	IDs        IDKind  `json:"ids"`
	P50        float64 `json:"p50_ms"`
	WALBytes   float64 `json:"wal_bytes"`                  // mean
	Checkpoint float64 `json:"wal_bytes_after_checkpoint"` // mean of the first claims after a checkpoint
	HeapBytes  float64 `json:"heap_bytes,omitempty"`       // per record
	IndexBytes float64 `json:"index_bytes,omitempty"`      // per record
}

func (r *Report) claimsTable() Table {
	t := Table{
		name:    "claims",
		caption: "Cost of one record by table size (`make bench/size`: " + r.Machine.summary() + "):",
		header: []string{
			"Records", "Ids", "Table bytes", "Index bytes", "Claim p50 (ms)", "WAL bytes after a checkpoint", "WAL bytes later",
		},
	}
	for _, c := range r.Claims {
		heap, index := none, none
		if c.Records > 0 {
			heap, index = whole(c.HeapBytes), whole(c.IndexBytes)
		}
		t.add(whole(c.Records), string(c.IDs), heap, index, decimal(c.P50), whole(c.Checkpoint), whole(c.WALBytes))
	}
	return t
}

// capacityTable extrapolates from the largest table with time-ordered ids.
func (r *Report) capacityTable() Table {
	var largest Claims
	for _, c := range r.Claims {
		if c.IDs == OrderedIDs && c.Records > largest.Records {
			largest = c
		}
	}
	disk := largest.HeapBytes + largest.IndexBytes
	t := Table{
		name: "capacity",
		caption: fmt.Sprintf("Gigabytes, calculated from %s bytes of disk and %s bytes of WAL per record (time-ordered ids):",
			whole(disk), whole(largest.WALBytes)),
		header: []string{"Messages per second", "WAL per day", "Disk for 7 days", "Disk for 30 days", "Disk for 365 days"},
	}
	for _, rate := range []float64{10, 100, 1000, 10_000, 100_000} {
		daily := rate * 24 * 60 * 60 / 1e9
		t.add(whole(rate), decimal(daily*largest.WALBytes), decimal(daily*disk*7), decimal(daily*disk*30), decimal(daily*disk*365))
	}
	return t
}

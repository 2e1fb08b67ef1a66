package kafkatx

import "github.com/twmb/franz-go/pkg/kgo"

const (
	minBufferBytes = 1 << 20
	maxDoublings   = 3
	recordOverhead = 256 // about the size of a kgo.Record
)

// buffer holds the fetched records of a partition. It is full from when it exceeds its limit until half of that is left.
//
// The limit doubles when the handler empties a full buffer before the next fetch returns. So a fast partition does not wait
// for fetches, and a slow one uses little memory.
type buffer struct {
	records   []*kgo.Record
	bytes     int
	doublings int
	full      bool
	throttled bool // the latest fetch filled the buffer and left records at the broker
}

func (b *buffer) limit() int { return minBufferBytes << b.doublings }

func (b *buffer) push(records []*kgo.Record, caughtUp bool) {
	switch {
	case caughtUp:
		b.doublings = 0
	case b.throttled && len(b.records) == 0:
		b.doublings = min(b.doublings+1, maxDoublings)
	}
	b.records = append(b.records, records...)
	for _, r := range records {
		b.bytes += size(r)
	}
	b.full = b.full || b.bytes > b.limit()
	b.throttled = b.full && !caughtUp
}

func (b *buffer) pop() *kgo.Record {
	r := b.records[0]
	b.records[0], b.records = nil, b.records[1:]
	b.bytes -= size(r)
	b.full = b.full && b.bytes > b.limit()/2
	return r
}

func size(r *kgo.Record) int {
	n := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

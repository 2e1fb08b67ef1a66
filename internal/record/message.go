package record

import (
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
)

// Message is a message during one delivery. Its state selects the statements that claim it.
type Message struct {
	ID          string    // empty for an unguarded message
	Time        time.Time // when the producer created it; zero if unknown
	Fingerprint []byte    // nil if there is none

	Leased   bool // the claim is for a lease
	Replayed bool // it runs even if it was processed before
	AnyAge   bool // it is accepted even if it is older than the retention

	Stale   time.Time       // the time of a record that the next claim deletes first; zero if there is none
	Claimed bool            // a claim of this delivery has inserted the record
	Server  dbconn.ServerID // where the record was last written or read

	claims int  // how many were sent
	aged   bool // the server found it old enough to need the horizon
}

// Guarded reports whether the message has an id.
func (m *Message) Guarded() bool { return m.ID != "" }

// Timed reports whether the server must check the message's time. A message that was claimed once has passed that check.
func (m *Message) Timed() bool { return !m.Time.IsZero() && !m.AnyAge && !m.Claimed && !m.Replayed }

// TimeOf returns the time of a message: given, or else the time in its id, or else zero. ok is false if the table needs a time
// and there is none.
func (t *Table) TimeOf(id string, given time.Time) (_ time.Time, ok bool) {
	if id != "" && given.IsZero() && t.MessageTime != nil {
		if fromID, known := t.MessageTime(id); known {
			given = fromID
		}
	}
	if given.IsZero() {
		return given, !t.Layout.TimeInKey()
	}
	return Storable(given), true
}

// Storable truncates a time to microseconds, and clamps it to the years that every text format can represent.
func Storable(t time.Time) time.Time {
	switch year := t.UTC().Year(); {
	case t.IsZero():
		return t
	case year < 1:
		return time.Date(1, 1, 2, 0, 0, 0, 0, time.UTC)
	case year > 9999:
		return time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	default:
		return t.UTC().Truncate(time.Microsecond)
	}
}

// FromMicros converts a time that a statement returned as microseconds since 1970.
func FromMicros(n int64) time.Time { return time.UnixMicro(n).UTC() }

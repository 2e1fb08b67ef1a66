package sqlgen

import (
	"cmp"
	"fmt"
	"time"
)

// FutureTolerance is how far a message's time may be ahead of the server's clock, since the clocks of producers differ.
const FutureTolerance = 5 * time.Minute

// window holds the limits that times are compared with, in SQL.
type window struct {
	Oldest, Newest string // the range of acceptable message times
	Recent         string // later messages are ahead of every horizon
	OldestRecent   string // the later of Oldest and Recent
	OldestUnswept  string // the time of the oldest record that a sweep must leave
}

func (t Table) window() window {
	w := window{
		Oldest: "'-infinity'", OldestUnswept: "'-infinity'", Newest: "'infinity'",
		Recent:       ago(t.Recent.Truncate(time.Second)),
		OldestRecent: ago(min(t.Recent, cmp.Or(t.Retention, t.Recent)).Truncate(time.Second)),
	}
	if t.Retention > 0 {
		w.Oldest = ago(t.Retention)
		w.OldestUnswept = ago(max(t.Retention, t.Retention+FutureTolerance)) // the sum can overflow
	}
	if t.Retention > 0 || t.Layout.TimeInKey() { // otherwise no record expires, and a future time is harmless
		w.Newest = "statement_timestamp() + " + interval(FutureTolerance)
	}
	return w
}

// ago counts from the start of the statement, because the transaction may be much older.
func ago(d time.Duration) string { return "statement_timestamp() - " + interval(d) }

// interval formats d in SQL, rounded up to a second.
func interval(d time.Duration) string { return fmt.Sprintf("make_interval(secs => %d)", Seconds(d)) }

// micros converts an SQL timestamp to microseconds since 1970.
func micros(timestamp string) string {
	return "(extract(epoch FROM " + timestamp + ") * 1000000)::bigint"
}

// Seconds rounds d up to seconds without overflowing.
func Seconds(d time.Duration) int64 {
	n := int64(d / time.Second)
	if d%time.Second > 0 {
		n++
	}
	return n
}

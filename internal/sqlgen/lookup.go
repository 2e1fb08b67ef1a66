package sqlgen

import "strings"

// Lookups holds the forms of a lookup. Each returns a row per record, with these columns:
//
//   - its state, a Record constant;
//   - if it has expired, its processed_at or the end of its lease in microseconds since 1970, otherwise NULL;
//   - the state of the message's time, a Time constant;
//   - whether its fingerprint differs from the message's.
type Lookups struct {
	// One reads one record. Parameters: message id, consumer.
	One string

	// Quick is a cheaper One that can report RecordOurs for any processed record once the transaction has written.
	Quick string

	// Many is One for several messages, with the message id as an additional first column. All parameters but the consumer are
	// arrays. A timed lookup can return a RecordNone row for a message in addition to the row of its record.
	Many string
}

// The states of a record. sql/lookup.sql.tmpl uses their values.
const (
	RecordNone      = iota
	RecordHeld      // processed_at is NULL: the message is leased and not yet processed
	RecordProcessed // a transaction processed the message and committed
	RecordOurs      // the current transaction wrote it
)

// The states of a message's time, by the server's clock. sql/lookup.sql.tmpl uses their values.
const (
	TimeFits       = iota // or is unknown
	TimeTooOld            // older than the retention
	TimeFromFuture        // further ahead than FutureTolerance
	TimeSwept             // within the retention, but not after the horizon
	TimeUnchecked         // added to the Horizons that must be read to decide
)

func (t Table) lookups(o options) Lookups {
	quick, many := o, o
	quick.Quick = t.Former == "" // with a former table, the claim of a duplicate can write
	many.many = true
	return Lookups{One: t.render("lookup one", o), Quick: t.render("lookup one", quick), Many: t.render("lookup many", many)}
}

// IsLook reports whether text contains a lookup. It is for code that inspects the wire.
func IsLook(text string) bool { return strings.Contains(text, "CASE WHEN message_id IS NULL THEN 0") }

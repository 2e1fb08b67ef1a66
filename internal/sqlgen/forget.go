package sqlgen

import "strings"

// Forget holds the statements that remove the records of a list of messages. On a partitioned table, both also take the
// array of message times, and Delete then takes the earliest and the latest of them.
type Forget struct {
	// Claim inserts the missing records, which makes it wait for uncommitted claims, and returns a row with the id of each
	// record that it inserted. Parameters: sorted array of message ids, consumer, lock_timeout.
	Claim string

	// Delete removes the records of processed messages, leaves leases, and returns a row with the id of each record that it
	// removed. Parameters: array of message ids, consumer.
	Delete string
}

// NewForget renders the statements for a table.
func NewForget(t Table) Forget {
	return Forget{
		Claim:  t.render("claim many", options{fixed: 3, many: true}),
		Delete: t.render("forget", options{many: true}),
	}
}

// ConfigureForget sets up the transaction of a batch. Parameters: lock_timeout, statement_timeout,
// idle_in_transaction_session_timeout.
//
// Plan relied on: one index lookup per id. For a thousand ids the planner may prefer to read a whole table or partition,
// which every batch would repeat.
const ConfigureForget = `SELECT set_config('lock_timeout', $1::text, true) || set_config('statement_timeout', $2::text, true)
  || set_config('idle_in_transaction_session_timeout', $3::text, true)
  || set_config('enable_seqscan', 'off', true) || set_config('jit', 'off', true)`

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// Array formats the value of an array parameter as text. Not every database/sql driver accepts a slice.
func Array(elements []string) string {
	size := len("{}")
	for _, element := range elements {
		size += len(element) + len(`"",`)
	}
	var b strings.Builder
	b.Grow(size)
	b.WriteByte('{')
	for i, element := range elements {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteByte('"')
		b.WriteString(arrayEscapes.Replace(element))
		b.WriteByte('"')
	}
	b.WriteByte('}')
	return b.String()
}

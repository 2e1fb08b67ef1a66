package sqlgen

import "strings"

// The looks at records, and their removal.
const (
	lookOne = `SELECT ` + found + `,
  0, {other}, {server read}
FROM {table} AS record WHERE message_id = $1::text{and consumer}{and time}`

	lookOneTimed = `SELECT ` + found + `,
  ` + clock + `, {other}, {server read}
FROM (SELECT {made}::timestamptz AS made) AS given
LEFT JOIN {table} AS record ON message_id = $1::text{and consumer}{and each time}`

	lookMany = `SELECT message_id, ` + found + `,
  0, {any other}, {server read}
FROM {table} AS record WHERE {among}{and consumer}`

	// lookManyTimed returns a row without a record for every message: a distributed engine takes no LEFT JOIN of a list with
	// its table.
	lookManyTimed = `SELECT given.id, 0, NULL::bigint,
  ` + clock + `, false, 0
FROM {given}
UNION ALL
SELECT given.id, ` + found + `,
  ` + clock + `, {any other}, {server read}
FROM {given} JOIN {table} AS record ON message_id = given.id{and consumer}{and all times}`

	processedAt = `SELECT ` + processedMicros + `
FROM {table} AS record WHERE message_id = $1::text{and consumer}{and time} AND isfinite({at})`

	deleteOne = `DELETE FROM {table}
WHERE message_id = $1::text{and consumer}{and time} AND {at} IS NOT NULL RETURNING 1`

	deleteMany = `DELETE FROM {table} AS record WHERE {among}{and consumer}`
)

// leaseEnd is when the lease of a record ends, or NULL. A table that has not got the column yet has no leases: this way
// programs can be deployed before the migration as well as after it. It is evaluated for messages that are held, not for
// processed ones.
const (
	leaseEnd  = `{lease until}`
	anyColumn = `(to_jsonb(record) ->> 'lease_until')::timestamptz`
)

// recordTime is the time of a record, processed or held.
const recordTime = `coalesce(processed_at, ` + leaseEnd + `)`

// processedMicros is the time of a processed record as a look returns it.
const processedMicros = `(extract(epoch FROM {at}) * 1000000)::bigint`

// inProgress tells our own uncommitted row from a committed one: a visible row whose transaction is in progress is ours.
//
// xmin has 32 bits and a frozen row keeps it, so after a wraparound it can equal any id. Our rows have our transaction's id
// or, from a savepoint, a later one, so widenedXmin counts forward from that. txid_status fails for an id in the future and
// is only asked below the snapshot's xmax. Beyond that, {written here} tells a savepoint's row from a frozen one.
const (
	inProgress = hasWritten + ` AND age(record.xmin) <= 0
      AND {maybe ours}
      AND coalesce(txid_status(nullif(least(` + widenedXmin + `,
        ` + snapshotXmax + `), ` + snapshotXmax + `)) = 'in progress',
        age(record.xmin) = 0 OR {written here})`

	hasWritten   = `txid_current_if_assigned() IS NOT NULL`
	widenedXmin  = `txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295)`
	snapshotXmax = `txid_snapshot_xmax(txid_current_snapshot())`
)

// ownership fills in the times that a record of the running transaction can have. The hour allows for a clock that was set,
// and for the different clocks of a distributed engine.
func (t Table) ownership() []string {
	written := "{at} BETWEEN now() AND statement_timestamp()"
	if t.Layout.Sharded {
		written = "true"
	}
	return []string{
		"{maybe ours}", "{at} BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'", "{written here}", written,
	}
}

// found is the state of a record, and its time if it has expired.
const found = lookStart + `
    WHEN {at} IS NULL THEN 1
    WHEN ` + inProgress + ` THEN 3
    ELSE 2 END,
  {expired}`

// clock compares the time of a message with the server's clock.
const clock = `CASE WHEN given.made < {low} THEN 1 WHEN given.made > {high} THEN 2{more cases} ELSE 0 END`

const lookStart = `CASE WHEN message_id IS NULL THEN 0`

// IsLook reports whether text is a look at the records of messages that was rendered here. See IsClaim.
func IsLook(text string) bool { return strings.Contains(text, lookStart) }

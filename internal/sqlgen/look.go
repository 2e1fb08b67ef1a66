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

// inProgress tells our own uncommitted row from one that another transaction committed: a row that is visible while its
// transaction is in progress can only be ours. The arithmetic widens the 32-bit xmin to the epoch of the snapshot's xmax,
// which is right for a row that is not older than two billion transactions: one of the last hour, as each of ours is, since
// its time is not before the beginning of its transaction. The clocks of a distributed engine may differ by less than that.
// It is asked for younger records only.
const inProgress = `txid_status(txid_snapshot_xmax(txid_current_snapshot())
      - ((txid_snapshot_xmax(txid_current_snapshot()) - record.xmin::text::bigint + 2147483648) & 4294967295)
      + 2147483648) = 'in progress'`

// found is the state of a record, and its time if it has expired.
const found = lookStart + `
    WHEN {at} IS NULL THEN 1
    WHEN {at} <= now() - interval '1 hour' THEN 2
    WHEN ` + inProgress + ` THEN 3
    ELSE 2 END,
  {expired}`

// clock compares the time of a message with the server's clock.
const clock = `CASE WHEN given.made < {low} THEN 1 WHEN given.made > {high} THEN 2 ELSE 0 END`

const lookStart = `CASE WHEN message_id IS NULL THEN 0`

// IsLook reports whether text is a look at the records of messages that was rendered here. See IsClaim.
func IsLook(text string) bool { return strings.Contains(text, lookStart) }

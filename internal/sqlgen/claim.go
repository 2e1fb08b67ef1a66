package sqlgen

import "strings"

// NotClaimedText is found in the error of Claims.Pipeline when it made no record.
const NotClaimedText = "txidem: not claimed, a duplicate most likely"

// The claim has one form, of two common table expressions and a final SELECT; while a plain table is replaced, a third one
// claims in that first (former.go). "bounded" reads the session's lock_timeout and replaces it, and "claim" makes the
// record: it reads from bounded, so that this runs before the key is reached. The final SELECT needs what was claimed, so
// that it runs after that; it puts lock_timeout back. Settings are in a CTE of their own, and the INSERT returns nothing
// that needs them, since on a distributed engine it runs on another server.
//
// Lock relied on: the unique index makes a second INSERT of a key wait for the transaction that inserted it first.
const claimForm = claimStart + ` AS lock_timeout, set_config('lock_timeout', $3::text, true){marks}{unused}
),{before}
claim AS (
  {record}
)
{final}`

const claimStart = `WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout')`

// claim puts a claim together.
func claim(marks, before, record, final string) string {
	return strings.NewReplacer("{marks}", marks, "{before}", before, "{record}", record, "{final}", final).Replace(claimForm)
}

// The ways to make a record.
const (
	insertOne = `INSERT INTO {table}{as inserted} (message_id{consumer}{time}, {columns}{fingerprint})
  SELECT $1::text{its consumer}{its time}, {processing}{its fingerprint}{from bounded}{and before}{within}
  ON CONFLICT (message_id{consumer}{time}) DO NOTHING
  RETURNING {returned}{recheck}`

	// insertMany claims in the order of the array, so that of two transactions that claim several ids in common one waits
	// for the other at the first of these, and they cannot deadlock.
	insertMany = `INSERT INTO {table}{as inserted} (message_id{consumer}{time}, {columns}{fingerprint})
  SELECT given.id{its consumer}{each time}, {processing}{each fingerprint} FROM {bounded and}{given}{and each before}{all within}
  ON CONFLICT (message_id{consumer}{time}) DO NOTHING
  RETURNING message_id{recheck}`

	// clearOne waits for a transaction that has changed or removed the row, and looks at it again after that: of several
	// that try one gets it, and the others find another time, or none.
	clearOne = `DELETE FROM {table} AS record USING bounded
  WHERE message_id = $1::text{and consumer}{and time} AND {stale}
  RETURNING 1`
)

// The conditions that the time of a message has to meet.
const (
	within    = "\n  WHERE {made}::timestamptz BETWEEN {low} AND {high}"
	allWithin = "\n  WHERE given.made BETWEEN {low} AND {high}"
)

// The final SELECTs. claimedOrFail makes an error of a claim without a row: its text is cast when the row is computed, not
// when the statement is planned, since the CASE depends on the claim. A lock_timeout starts with a digit, which casts.
const (
	claimed = `SELECT ` + restore + `,
  ` + standbyRow + ` FROM claim, bounded`

	claimedOrFail = `SELECT (CASE WHEN EXISTS (SELECT FROM claim) THEN left(` + restore + `, 1)
    ELSE '` + NotClaimedText + `' END)::int,
  ` + standbyRow + ` FROM bounded`

	claimedMany = `SELECT claimed.ids, ` + restore + `,
  {server}
FROM (SELECT array_agg(message_id) AS ids FROM claim) AS claimed, bounded`

	counted = `SELECT claimed.n, ` + restore + `,
  {server}
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded`

	restore = `set_config('lock_timeout', bounded.lock_timeout, true)`
)

// IsClaim reports whether text is a claim that was rendered here, in a transaction of the library's, a joined one, or that
// of Remember, alone or with others. It is for those who watch the wire.
func IsClaim(text string) bool { return strings.Contains(text, claimStart) }

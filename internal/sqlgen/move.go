package sqlgen

import (
	"slices"
	"strings"
)

// Move holds the statements that copy records from the former table. The last parameter of each is the consumer.
type Move struct {
	// Lock returns the ids of the live records in a range of blocks, and keeps them from being forgotten until the
	// transaction ends. Parameters: the bounds of the range as tids.
	Lock string

	// Copy copies records unless they are held. Parameters: arrays of message ids and message times. It returns the number of
	// records that it inserted or updated, and the nanoseconds that it took.
	Copy string

	// Missing returns the live records that the new table lacks or has in an older state: block, id, and whether it is held.
	Missing string

	// Skipped returns the horizon of the expired records, which are not copied, in microseconds since 1970, or NULL.
	Skipped string
}

// MoveOptions are what the statements of a move depend on, besides the Table.
type MoveOptions struct {
	Extended bool // the former table has the columns for leases, fingerprints and results
	Update   bool // the role may update the new table; see MayUpdate
}

// MayUpdate returns whether the role may update a table. Parameter: its qualified name.
const MayUpdate = `SELECT has_table_privilege($1::text, 'UPDATE')`

// NewMove renders the statements for a table with a former one.
func NewMove(t Table, o MoveOptions) Move {
	r := strings.NewReplacer(slices.Concat(t.moveSource(), o.places())...)
	render := func(text, consumer string) string {
		text = t.formerTable().columns(r.Replace(r.Replace(text)))
		return t.names(strings.ReplaceAll(text, "{mover}", consumer+"::text"))
	}
	return Move{
		Lock:    render(lockFormer, "$3"),
		Copy:    render(t.columns(copyRecords), "$3"),
		Missing: render(missingRecords, "$1"),
		Skipped: render("SELECT "+horizonOf("{removed at}")+" FROM {former} AS record WHERE {whose} AND NOT ({live})", "$1"),
	}
}

// moveSource fills in what depends on the kind of former table. No record expires earlier than it would have there.
func (t Table) moveSource() []string {
	whose, live, held, processed := "{mover} IS NOT NULL", "expires_at IS NULL OR expires_at > statement_timestamp()", "false", "created_at"
	var more []string
	switch {
	case t.Layout.TimeInKey():
		if t.Retention > 0 {
			t.Retention = max(t.Retention, t.Retention+FutureTolerance) // what a sweep leaves
		}
		whose, live = "consumer = {mover}", "({record time} < "+t.low()+") IS NOT TRUE"
		held, processed = "processed_at IS NULL AND ("+leaseEnd+" < statement_timestamp()) IS NOT TRUE", "processed_at"
	case t.FormerPHP:
		live, held, processed = "("+phpLapsed+") IS NOT TRUE", "state <> 'seen'", forever
		more = []string{"{outdated}", "(known.processed_at >= " + t.low() + ") IS NOT TRUE", "{removed at}", "{at}"}
	case t.Retention > 0:
		processed = "CASE WHEN expires_at IS NULL THEN " + forever + " ELSE greatest(created_at, expires_at - " +
			interval(t.Retention) + ") END"
	}
	return append(more, "{source}", liveRecords, "{whose}", whose, "{live}", live, "{held}", held, "{processed}", processed)
}

// places fills in the columns to copy, and what happens to a record that is already in the new table. That is outdated if an
// instance that only knows the former table processed the message again, or if an earlier release left out columns.
func (o MoveOptions) places() []string {
	extra, merge, version := "", "", "coalesce(@.processed_at, '-infinity')"
	if o.Extended {
		extra, merge = ", lease_until, lease_token, fingerprint, result", mergeExtended
		version = "(" + version + ", coalesce(@.lease_token, 0), num_nonnulls(@.fingerprint, @.result))"
	}
	conflict := "NOTHING"
	if o.Update {
		conflict = "UPDATE SET processed_at = excluded.processed_at" + merge + "\n    WHERE {outdated}"
	}
	outdated := strings.ReplaceAll(version, "@", "known") + "\n      < " + strings.ReplaceAll(version, "@", "excluded")
	return []string{"{extra}", extra, "{conflict}", conflict, "{outdated}", outdated}
}

// mergeExtended never clears a value: a duplicate can leave a newer, bare record in the former table.
const mergeExtended = `,
    lease_until = excluded.lease_until, lease_token = greatest(excluded.lease_token, known.lease_token),
    fingerprint = coalesce(excluded.fingerprint, known.fingerprint), result = coalesce(excluded.result, known.result)`

const liveRecords = `SELECT ` + blockNumber + ` AS block, message_id, {processed} AS processed_at{extra},
    {held} AS held
  FROM {former} AS record WHERE {whose} AND ({live})`

// Lock relied on: KEY SHARE blocks a DELETE of the row, and nothing else.
const lockFormer = `SELECT message_id FROM {former} AS record
WHERE ` + inBlocks + ` AND {whose} AND ({live})
FOR KEY SHARE`

// Plan relied on: one index lookup per id. LIMIT rules out a join that reads the whole former table.
const copyRecords = `WITH copied AS (
  INSERT INTO {table} AS known (message_id, consumer{time}, processed_at{extra})
  SELECT given.id, {mover}{each time}, processed_at{extra}
  FROM unnest($1::text[], $2::timestamptz[]) AS given (id, made),
  LATERAL ({source} AND message_id = given.id LIMIT 1) AS source
  WHERE NOT held
  ON CONFLICT (message_id, consumer{time}) DO {conflict}
  RETURNING 1
)
SELECT count(*), ` + elapsed + ` FROM copied`

// The alias excluded lets missingRecords share {outdated} with copyRecords.
const missingRecords = `SELECT block, message_id, held FROM ({source}) AS excluded
WHERE NOT EXISTS (SELECT FROM {table} AS known
  WHERE known.message_id = excluded.message_id COLLATE "C" AND known.consumer = {mover} AND NOT held
    AND NOT ({outdated}))`

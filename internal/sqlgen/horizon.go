package sqlgen

import (
	"strings"
	"time"
)

// AllConsumers is the consumer of the horizon row that applies to the whole record table.
const AllConsumers = ""

// MinHorizonAge is how far a horizon stays behind the clock, so that claims of recent messages need not read it.
const MinHorizonAge = time.Minute

// Horizon holds the statements for the horizon table of a record table. A horizon is the creation time of the newest message
// whose record may have been removed. The table is optional: it may be missing, or closed to the role.
type Horizon struct {
	// Readable returns whether the role can read the table.
	Readable string

	// Read returns the horizon in microseconds since 1970, or NULL. Parameter: consumer.
	Read string

	// Lock waits for other writers and returns whether the role can run Advance. Parameter: lock_timeout.
	Lock string

	// Advance moves a horizon forward. Run it after Lock, and commit it no later than the removal. Parameters: consumer, time.
	Advance string
}

// NewHorizon renders the statements for a record table.
func NewHorizon(schema, table string) Horizon {
	render := Table{Schema: schema, Name: table}.names
	return Horizon{
		Readable: render("SELECT " + horizonReadable),
		Read: render("SELECT " + micros("max(swept_until)") +
			" FROM {horizon} WHERE consumer IN ('', $1::text) AND isfinite(swept_until)"),
		Lock:    render(lockHorizon),
		Advance: render(strings.ReplaceAll(advanceHorizon, "{min age}", interval(MinHorizonAge))),
	}
}

// horizonOf aggregates the processing times of removed records into their horizon, in microseconds since 1970.
func horizonOf(processed string) string {
	return micros("max(" + processed + ") FILTER (WHERE isfinite(" + processed + ")) + " + interval(FutureTolerance))
}

const horizonReadable = `coalesce(has_table_privilege(to_regclass({horizon name}), 'SELECT'), false)`

const lockHorizon = `SELECT ` + horizonReadable + `
  AND has_table_privilege(oid, 'INSERT') AND has_table_privilege(oid, 'UPDATE') AND NOT row_security_active(oid)
FROM (SELECT to_regclass({horizon name}) AS oid, set_config('lock_timeout', $1::text, true),
  pg_advisory_xact_lock(hashtextextended({horizon name}, 0))) AS locked`

// advanceHorizon always updates the row of AllConsumers, whose xmax tells a claim that its snapshot is out of date. ON CONFLICT
// DO UPDATE, or an UPDATE that had to wait, would also leave an xmax on the new version.
const advanceHorizon = `WITH given AS (SELECT least($2::timestamptz, statement_timestamp() - {min age}) AS until),
advanced AS (
  UPDATE {horizon} SET swept_until = greatest(swept_until, CASE WHEN consumer = $1::text THEN until END)
  FROM given WHERE consumer IN ('', $1::text)
  RETURNING consumer
)
INSERT INTO {horizon} (consumer, swept_until)
SELECT name, CASE WHEN name = $1::text THEN until ELSE '-infinity' END
FROM given, (SELECT $1::text UNION SELECT '' EXCEPT SELECT consumer FROM advanced) AS missing (name)`

package sqlgen

import (
	"strconv"
	"strings"
)

// forever is the processing time of an imported record that never expires. It is finite so that Replay finds the record.
const forever = `timestamptz '9999-12-31 00:00+00'`

// phpTable overrides babelQueueTable for the table of the PHP store, which can only be a former table. A row with the state
// 'seen' is processed, has no time and never expires. Any other row is a claim, which lasts through the second in expires_at.
var phpTable = []string{
	"{columns}", "state",
	"{processing}", "'seen'",
	"{at}", "(CASE WHEN state = 'seen' THEN " + forever + " END)",
	"{record time}", "(CASE WHEN state = 'seen' THEN " + forever + " ELSE to_timestamp(expires_at) END)",
	"{expired}", "CASE WHEN " + phpLapsed + " THEN expires_at * 1000000 END",
	"{maybe ours}", "true",
	"{written here}", "record.xmin IN (SELECT transactionid FROM pg_catalog.pg_locks WHERE pid = pg_backend_pid())",
}

const phpLapsed = `state <> 'seen' AND expires_at + 1 <= extract(epoch FROM statement_timestamp())`

// skippingLongIDs is the first part of a claim when the former table limits the length of ids. The PHP store cannot have
// recorded a longer id, so that is claimed in the new table only.
const skippingLongIDs = `
fitting AS (
  {insert}
),
before AS (SELECT * FROM fitting UNION ALL {long}),`

// beforeLimited renders skippingLongIDs for insertOne or insertMany.
func (t Table) beforeLimited(insert string) string {
	limit := strconv.Itoa(t.FormerIDLimit)
	long := "SELECT 1 FROM bounded WHERE length($1::text) > " + limit
	if insert == insertMany {
		long = "SELECT id FROM unnest($1::text[]) AS id WHERE length(id) > " + limit
	}
	// The planner would cast a constant id to the column's type, and fail, before it drops the row: hence left().
	insert = strings.NewReplacer(
		"SELECT $1::text", "SELECT left($1::text, "+limit+")",
		"{and before}", " JOIN (SELECT) AS short ON length($1::text) <= "+limit,
		"{and each before}", " JOIN (SELECT) AS short ON length(given.id) <= "+limit,
	).Replace(insert)
	return strings.NewReplacer("{insert}", t.inFormer(insert), "{long}", long).Replace(skippingLongIDs)
}

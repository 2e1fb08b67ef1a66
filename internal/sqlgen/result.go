package sqlgen

// Results are the statements about what a handler has answered. Parameters of each: message id, consumer.
type Results struct {
	// Store adds the answer to the record, in the transaction of the claim. One more parameter, its last: the answer.
	Store string

	// Load returns a row with the answer, or NULL, of a processed message.
	Load string
}

// NewResults renders the statements for a table.
func NewResults(t Table) Results {
	store, load := storeResult, selectResult
	if t.Layout.TimeInKey() { // a former table of BabelQueue has no results
		store, load = t.orBefore(store, allOfBoth), t.orBefore(load, resultOfBoth)
	}
	return Results{Store: t.render(store, 3, false), Load: t.render(loadResult+"("+load+") AS stored", 3, false)}
}

const (
	storeResult = `UPDATE {table} SET result = {last}::bytea
WHERE message_id = $1::text{and consumer}{and time}`

	// loadResult replaces the session's bytea_output: pgx does not read the form "escape", where results come as text.
	loadResult = `WITH readable AS MATERIALIZED (SELECT set_config('bytea_output', 'hex', true))
SELECT result FROM readable, `

	resultOfBoth = `{own}
UNION ALL
{before}
ORDER BY missing, processed_at DESC LIMIT 1`

	selectResult = `SELECT result, result IS NULL AS missing, processed_at FROM {table}
WHERE message_id = $1::text{and consumer}{and time} AND processed_at IS NOT NULL`
)

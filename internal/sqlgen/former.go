package sqlgen

import "strings"

// The statements about two tables, while records move from one to the other. A program that does not know of the move yet
// has its records in the former table only, so that the key there decides between the two.

// formerTable is what is known of the former table.
func (t Table) formerTable() Table {
	return Table{Schema: t.Schema, Name: t.Former, Retention: t.Retention, BabelQueue: !t.Partitioned}
}

// inFormer is a statement for the former table, with the parameters that it has for the new one.
func (t Table) inFormer(text string) string {
	return strings.ReplaceAll(t.formerTable().columns(text), "{table}", "{former}")
}

// before is what a claim does in the former table first.
func (t Table) before(text string) string {
	if t.Former == "" {
		return ""
	}
	return "\nbefore AS (\n  " + t.inFormer(text) + "\n),"
}

// orBefore puts a statement for one table into the form for both, where there are two.
func (t Table) orBefore(text, both string) string {
	if t.Former == "" {
		return text
	}
	return strings.NewReplacer("{own}", text, "{before}", t.inFormer(text)).Replace(both)
}

// The conditions of Clear. Of two tables each can have a record that has expired, with a time of its own: all go that are
// not younger than the one which the look has returned. So does what a claim in this transaction has left in the former
// table when it met a record in the new one.
const (
	stale         = `{record time} = {last}::timestamptz`
	staleOfBoth   = `{record time} <= {last}::timestamptz`
	staleInFormer = `CASE WHEN ` + staleOfBoth + ` THEN true
    WHEN {at} <= now() - interval '1 hour' THEN false
    ELSE ` + inProgress + ` END`
)

// clear is Statements.Clear.
func (t Table) clear() string {
	with := func(condition string) string { return strings.ReplaceAll(clearOne, "{stale}", condition) }
	if t.Former == "" {
		return claim("", "", with(stale), counted)
	}
	return claim("", t.before(with(staleInFormer)), with(staleOfBoth), counted)
}

// mostAlive is the order of the two records of a message. The claim has left a record of its own in the former table when it
// met one in the new table, which is not to be taken for an earlier claim.
const mostAlive = `state = 0, place = 2 AND state = 3, expired IS NOT NULL, expired DESC, place`

// The forms of statements about both tables. The looks return a record that has not expired where there is one.
const (
	oneOfBoth = `SELECT state, expired, clock, other, server FROM (
SELECT 1, own.* FROM ({own}) AS own
UNION ALL
SELECT 2, before.* FROM ({before}) AS before
) AS found (place, state, expired, clock, other, server) ORDER BY ` + mostAlive + ` LIMIT 1`

	manyOfBoth = `SELECT DISTINCT ON (id) id, state, expired, clock, other, server FROM (
SELECT 1, own.* FROM ({own}) AS own
UNION ALL
SELECT 2, before.* FROM ({before}) AS before
) AS found (place, id, state, expired, clock, other, server) ORDER BY id, ` + mostAlive

	latestOfBoth = `SELECT processed FROM (
{own}
UNION ALL
{before}
) AS found (processed) ORDER BY processed DESC LIMIT 1`

	deletedOfBoth = `WITH own AS (
  {own}
),
before AS (
  {before}
)
SELECT 1 FROM own UNION SELECT 1 FROM before`

	allOfBoth = `WITH before AS (
  {before}
)
{own}`
)

// Move are the statements that copy records from the former table.
type Move struct {
	// Blocks returns the number of blocks of the former table.
	Blocks string

	// Read returns the message id, and the processed_at in microseconds since 1970, or NULL, of the live records in a range
	// of blocks, and keeps them from being forgotten until the transaction ends. Parameters: where the range begins and
	// ends, as tids, and the consumer.
	Read string

	// Step copies the live records in a range of blocks of the table of BabelQueue, and keeps them from being forgotten
	// meanwhile. Parameters: where the range begins and ends, as tids, and the consumer. It returns how many it made. Read
	// and Copy are for the others.
	Step string

	// Copy makes records of messages. Parameters: array of message ids, consumer, arrays of the messages' times and of the
	// times at which they were processed. It returns how many it made, and for how many there is no partition.
	Copy string
}

// NewMove renders the statements for a table with a former one.
func NewMove(t Table) Move {
	processed := t.asProcessed()
	if t.Retention > 0 {
		t.Retention = max(t.Retention, t.Retention+FutureTolerance) // what a sweep leaves
	}
	r := strings.NewReplacer("{table}", Qualify(t.Schema, t.Name), "{former}", Qualify(t.Schema, t.Former), "{low}", t.low(),
		"{name}", literal(Qualify(t.Schema, t.Name)), "{former name}", literal(Qualify(t.Schema, t.Former)))
	if !t.Partitioned {
		return Move{Blocks: r.Replace(formerBlocks), Step: r.Replace(strings.ReplaceAll(copyBabelQueue, "{processed}", processed))}
	}
	return Move{Blocks: r.Replace(formerBlocks), Read: r.Replace(readFormer), Copy: r.Replace(copyRecords)}
}

// asProcessed is the time that a record of BabelQueue gets, so that it does not expire earlier than it would have. One that
// is kept for ever has a finite time all the same, by which Replay finds it.
func (t Table) asProcessed() string {
	if t.Retention == 0 {
		return "created_at"
	}
	return "CASE WHEN expires_at IS NULL THEN '9999-12-31' ELSE greatest(created_at, expires_at - " +
		interval(t.Retention) + ") END"
}

// copyBabelQueue also replaces a record that would expire earlier: the message was processed again since, by a program that
// has the former table only.
const copyBabelQueue = `WITH live AS (
  SELECT message_id, {processed} AS processed_at FROM {former}
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND (expires_at IS NULL OR expires_at > statement_timestamp())
  FOR KEY SHARE
),
copied AS (
  INSERT INTO {table} AS known (message_id, consumer, processed_at)
  SELECT message_id, $3::text, processed_at FROM live
  ON CONFLICT (message_id, consumer) DO UPDATE SET processed_at = excluded.processed_at
    WHERE known.processed_at < excluded.processed_at
  RETURNING 1
)
SELECT count(*) FROM copied`

// literal writes a text as a constant that does not depend on standard_conforming_strings.
func literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if strings.Contains(text, `\`) {
		return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}

const formerBlocks = `SELECT pg_relation_size({former name}::regclass) / current_setting('block_size')::int8`

// Lock relied on: KEY SHARE makes a DELETE of the row wait, and nobody else.
const readFormer = `SELECT message_id, (extract(epoch FROM processed_at) * 1000000)::int8
FROM {former}
WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND consumer = $3::text
  AND (processed_at >= {low} OR processed_at IS NULL)
FOR KEY SHARE`

// PlainDates has the catalogue write the bounds of partitions as they are read here, until the transaction ends.
const PlainDates = `SELECT set_config('TimeZone', 'UTC', true), set_config('DateStyle', 'ISO', true)`

// PartitionEdges reads the times low and high from the bounds of a partition by range, as they are after PlainDates.
const PartitionEdges = `SELECT substring(bounds FROM 'FROM \(''([^'']+)''\)')::timestamptz AS low,
      substring(bounds FROM 'TO \(''([^'']+)''\)')::timestamptz AS high`

const copyRecords = `WITH given AS (
  SELECT * FROM unnest($1::text[], $3::timestamptz[], $4::timestamptz[]) AS given (id, made, processed_at)
),
covered AS MATERIALIZED (
  SELECT id, made, processed_at, EXISTS (SELECT FROM (
    ` + PartitionEdges + `
    FROM (SELECT pg_get_expr(c.relpartbound, c.oid) AS bounds FROM pg_catalog.pg_inherits AS i
      JOIN pg_catalog.pg_class AS c ON c.oid = i.inhrelid WHERE i.inhparent = {name}::regclass) AS part
    ) AS p WHERE made >= low AND made < high) AS there
  FROM given
),
copied AS (
  INSERT INTO {table} (message_id, consumer, message_time, processed_at)
  SELECT id, $2::text, made, processed_at FROM covered WHERE there
  ON CONFLICT (message_id, consumer, message_time) DO NOTHING
  RETURNING 1
)
SELECT (SELECT count(*) FROM copied), (SELECT count(*) FROM covered WHERE NOT there)`

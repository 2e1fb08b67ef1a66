package sqlgen

import (
	"strings"

	"github.com/txidem/txidem-go/internal/layout"
)

// Sweep are the statements that remove records step by step, rendered for one table.
type Sweep struct {
	// Lock begins a step. Parameters: what only one sweeper may do at a time, lock_timeout,
	// idle_in_transaction_session_timeout. It returns one row: whether nobody else does it.
	Lock string

	// Settled follows Lock: it lets go of the snapshot that Lock has read with, so that a pause holds back no VACUUM. The
	// extended protocol keeps that until the next statement.
	Settled string

	// Delete removes records of a range of blocks. Parameters: where it begins and ends, as tids, the consumer, and those of
	// the condition that they meet. It returns one row: how many it removed, the nanoseconds that it took, and their horizon
	// in microseconds since 1970, or NULL.
	Delete string

	// DeleteFree is Delete for the records that nobody has locked. It waits for no row. It writes twice the WAL, and needs
	// the right to UPDATE.
	DeleteFree string

	// Remaining is for the condition Between. It returns the blocks that still have such records, each with their number,
	// except for those processed since the sweep began. Parameters: that time, consumer, and the bounds of the condition.
	Remaining string
}

// The conditions of a Sweep.
const (
	// Expired is the record of a message that was processed, or of a lease that has ended, longer ago than the parameter, in
	// seconds. In the table of BabelQueue it is one that has expired so long ago.
	Expired = `{end} < now() - make_interval(secs => $4::int8)`

	// Between is the record of a message that was processed from the first parameter on and before the second.
	Between = `{at} >= $4::timestamptz AND {at} < $5::timestamptz`
)

// Expired renders the condition of that name for the alias record, with an SQL expression for the number of seconds.
func (t Table) Expired(seconds string) string {
	if t.Layout == nil {
		t.Layout = layout.OfMigrations(t.BabelQueue, 0)
	}
	return strings.ReplaceAll(t.columns(Expired), "$4", "("+seconds+")")
}

// NewSweep renders the statements for a table, and records that meet a condition.
func NewSweep(t Table, condition string) Sweep {
	whose := " AND consumer = $3::text"
	if t.Layout.Expiry == layout.ByColumn {
		whose = " AND $3::text IS NOT NULL"
	}
	r := strings.NewReplacer("{in range}", inRange, "{condition}", condition, "{whose}", whose, "{swept until}", horizonOf("removed"))
	render := func(text string) string { return t.render(r.Replace(r.Replace(r.Replace(text))), 4, false) }
	return Sweep{
		Lock:       lockSweep,
		Settled:    "SET LOCAL statement_timeout = 0",
		Delete:     render(strings.ReplaceAll(sweep, "{free}", "")),
		DeleteFree: render(strings.ReplaceAll(sweep, "{free}", free)),
		Remaining:  render(remaining),
	}
}

// TableSize returns the number of blocks of a table, or of its largest partition, and the number of tables in its partition
// tree. Parameter: its qualified name. A missing table has 0 blocks.
//
// pg_partition_tree returns nothing for a table without partitions. The table that Citus distributes is empty itself: its
// rows are in the shards, on other servers, and a step takes its range of blocks from each of them. That query is a text,
// since it cannot be planned where there is no Citus.
const TableSize = `SELECT coalesce(max(greatest(pg_relation_size(oid),
    CASE WHEN to_regclass('pg_catalog.citus_shards') IS NOT NULL THEN
      substring(query_to_xml('SELECT max(shard_size) AS size FROM pg_catalog.citus_shards
      WHERE table_name::oid = ' || oid, false, true, '')::text FROM '<size>([0-9]+)</size>')::int8 END)), 0)
  / current_setting('block_size')::int8, count(*)
FROM (SELECT to_regclass($1::text)::oid AS oid UNION SELECT relid FROM pg_partition_tree(to_regclass($1::text))) AS part`

// lockSweep also replaces the timeouts of the session that could end a step. PostgreSQL has transaction_timeout from version
// 17 on.
//
// Lock relied on: an advisory lock of the transaction.
const lockSweep = `SELECT pg_try_advisory_xact_lock(hashtextextended($1::text, 0))
FROM (SELECT set_config('lock_timeout', $2::text, true),
  set_config('idle_in_transaction_session_timeout', $3::text, true),
  ` + noTransactionTimeout + `
) AS bounded`

const noTransactionTimeout = `CASE WHEN current_setting('transaction_timeout', true) IS NOT NULL
    THEN set_config('transaction_timeout', '0', true) END`

// NoTimeouts lets the rest of the transaction read a whole table.
const NoTimeouts = `SELECT concat(set_config('statement_timeout', '0', true), ` + noTransactionTimeout + `)`

// Now returns the server's time in microseconds since 1970.
const Now = `SELECT (extract(epoch FROM statement_timestamp()) * 1000000)::bigint`

const (
	inBlocks    = `ctid >= $1::text::tid AND ctid < $2::text::tid`
	blockNumber = `(ctid::text::point)[0]::int8`
	elapsed     = `(extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8`
)

const remaining = `SELECT ` + blockNumber + `, count(*) FROM {table}
WHERE {at} NOT BETWEEN $1::timestamptz AND clock_timestamp(){and consumer} AND {at} >= $3::timestamptz AND {at} < $4::timestamptz
GROUP BY 1`

// Plan relied on: a TID range scan, which reads these blocks and no others, of each partition where there are some. A row
// that changes while it is waited for is tested again by READ COMMITTED.
const inRange = inBlocks + `{whose}
    AND {condition}`

const sweep = `WITH gone AS (
  DELETE FROM {table} AS record
  WHERE {in range}{free}
  RETURNING {removed at} AS removed
)
SELECT count(*), ` + elapsed + `,
  {swept until}
FROM gone`

// free: a ctid is unique in its partition only.
const free = `
    AND (tableoid, ctid) IN (SELECT tableoid, ctid FROM {table} AS record
  WHERE {in range}
  FOR UPDATE SKIP LOCKED)`

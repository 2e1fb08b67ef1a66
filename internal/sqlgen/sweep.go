package sqlgen

import "github.com/txidem/txidem-go/internal/layout"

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

// The conditions of a Sweep. Their values name templates.
const (
	// Expired matches a record whose processing time, lease end or expires_at is more than $4 seconds ago.
	Expired = "expired"

	// Between matches a record that was processed at or after $4 and before $5.
	Between = "between"
)

// Expired renders the condition of that name for the alias record, with an SQL expression for the number of seconds.
func (t Table) Expired(seconds string) string {
	if t.Layout == nil {
		t.Layout = layout.OfMigrations(t.BabelQueue, 0)
	}
	return t.render(Expired, options{Age: "(" + seconds + ")"})
}

// NewSweep renders the statements for a table and a condition, Expired or Between.
func NewSweep(t Table, condition string) Sweep {
	where := t.render(condition, options{Age: "$4"})
	return Sweep{
		Lock:       lockSweep,
		Settled:    "SET LOCAL statement_timeout = 0",
		Delete:     t.render("sweep", options{consumer: "$3", Condition: where}),
		DeleteFree: t.render("sweep", options{consumer: "$3", Condition: where, SkipLocked: true}),
		Remaining:  t.render("remaining blocks", options{}),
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

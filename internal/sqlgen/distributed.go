package sqlgen

// What is other in a table that Citus has distributed. A statement is planned on the coordinator, which sends parts of it to
// the workers: set_config works where it is evaluated, and a common table expression that the INSERT reads from would be
// sent to all of them. They are evaluated in their order, so that the INSERT need not read from one to come after it.
//
// Relied on: after an INSERT … SELECT Citus commits in two phases. After one with VALUES it commits on the worker before it
// does on the coordinator, and what the handler wrote there could be lost while the record stays.

// onServers: functions that are not immutable are evaluated on the coordinator, and are refused where they would depend on a
// row, or are volatile and not in a common table expression.
func (t Table) onServers() []string {
	if !t.Layout.Sharded {
		return []string{
			"{from bounded}", " FROM bounded", "{bounded and}", "bounded, ", "{returned}", "1",
			"{lease until}", anyColumn, "{now}", "clock_timestamp()",
		}
	}
	return []string{
		"{from bounded}", "", "{bounded and}", "", "{returned}", "set_config('lock_timeout', NULL, true)",
		"{lease until}", "lease_until", "{now}", "statement_timestamp()",
	}
}

// there bounds the wait on the worker that has the key. The INSERT ends that when it has made its record: no setting but the
// default is known to be there.
const there = `
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM {table} WHERE message_id = $1::text) AS shard
),`

// claimOne is the claim of one message. What nothing refers to would not be evaluated. A join with it would do that too, and is
// estimated at so many rows that the server compiles the statement, each time.
func (t Table) claimOne(marks, final string) string {
	if t.Layout.Sharded {
		return claim(marks, there, insertOne, final+"\nWHERE EXISTS (SELECT FROM there)")
	}
	return claim(marks, t.before(insertOne), insertOne, final)
}

// These go before a statement that comes to several shards, in its transaction. Without Beside Citus would keep other such
// statements out of these shards until COMMIT; with it they can deadlock, which it finds. By Propagate every worker is told
// of Bound, a lock_timeout. Unbound goes behind the statement.
const (
	Beside    = "SET LOCAL citus.enable_deadlock_prevention TO off"
	Propagate = "SET LOCAL citus.propagate_set_commands TO 'local'"
	Bound     = "SET LOCAL lock_timeout TO '%s'"
	Unbound   = "SET LOCAL lock_timeout TO DEFAULT"
)

// BoundShardWaits returns the statements to run, in the same transaction, before a statement that reaches several shards. It
// returns nil unless the table is sharded.
//
// The first keeps Citus from locking other multi-shard statements out until COMMIT. They can then deadlock, which Citus
// detects. The other two set lock_timeout on every worker.
func (t Table) BoundShardWaits(lockTimeout string) []string {
	if !t.Layout.Sharded {
		return nil
	}
	return []string{
		"SET LOCAL citus.enable_deadlock_prevention TO off",
		"SET LOCAL citus.propagate_set_commands TO 'local'",
		"SET LOCAL lock_timeout TO " + literal(lockTimeout),
	}
}

// ResetShardWaits ends the lock_timeout of BoundShardWaits. Run it after the multi-shard statement.
const ResetShardWaits = "SET LOCAL lock_timeout TO DEFAULT"

package sqlgen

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

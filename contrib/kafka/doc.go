// Package kafkatx consumes Kafka topics with franz-go and a txidem handler. It commits an offset once every record before it
// is processed or dead-lettered.
//
//	handle := txidem.Wrap(guard, Charge.MessageID, charge)
//	err := kafkatx.Consume(ctx, opts, kafkatx.JSON(handle), &kafkatx.Config{DeadLetter: "charges.dead"})
//
// A failed record is retried with backoff while its partition waits and the others continue. One that fails permanently is
// stored in the topic [Config.DeadLetter], or in PostgreSQL with [Config.DeadLetterStore], from where it can be retried. While
// the database is unavailable the consumer pauses, and failures do not count. Records of aborted transactions are skipped by
// default. The README lists settings, permissions and limits.
//
// With [Config.ByKey], the records of a partition run concurrently and in order within each key, and only the key of a failed
// record waits.
//
// # Rebalances
//
// When a partition is revoked, no further record of it is started. A running handler has half of kgo.RebalanceTimeout to
// finish and have its offset committed. If it takes longer, or the partition was lost, it runs to its end without a commit.
// The next owner then finds the record in flight or processed, so the effect happens once.
package kafkatx

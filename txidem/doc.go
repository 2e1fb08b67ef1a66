// Package txidem gives message handlers that write to PostgreSQL an exactly-once effect.
//
// Brokers deliver messages at least once. A [Guard] begins a transaction, claims the message by inserting a record of its id,
// passes the transaction to the handler, and commits. The handler's writes and the record commit or roll back together. A
// redelivery finds the record and skips the handler, and a concurrent delivery waits. This is known as the idempotent consumer
// or inbox pattern.
//
//	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger"})
//	if err != nil {
//		return err
//	}
//	handle := txidem.Wrap(guard, Charge.MessageID, func(ctx context.Context, tx pgx.Tx, c Charge) error {
//		_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ($1, $2)`, c.Account, c.Cents)
//		return err
//	})
//
// Pass handle to a broker adapter from contrib, or call it yourself and let [Settle] choose between ack, retry and dead-letter.
// Package [github.com/txidem/txidem-go/migrations] creates the record table, and
// [github.com/txidem/txidem-go/txidem/deadletter] keeps failed messages for a later retry.
//
// # Guarantee
//
// An effect made through the transaction happens exactly once per (consumer, message id). Everything else that a handler does
// happens at least once, and should use the message id as its idempotency key. The guarantee has three limits:
//
//   - A message with an empty id is not deduplicated. [Config.RequireID] rejects such messages.
//   - After [Config.Retention], a redelivery runs again, unless the message's time is known; see [Config.MessageTime].
//   - The server must keep what it has committed. [Guard.Check] reports unsafe settings. For failovers, see [ErrNotReplicated].
//
// # Choosing an API
//
// These have an exactly-once effect:
//
//   - [Wrap], [Guard.Process]: one message per transaction. Start here.
//   - [WrapPipeline], [Guard.Pipeline]: one message in one round trip, if its statements are known in advance.
//   - [GroupBy], an option for Wrap and WrapPipeline: concurrent messages share a transaction, with the handler unchanged.
//   - [WrapBatch], [Guard.ProcessBatch]: many messages per transaction.
//   - [ProcessResult]: stores the handler's result, and returns it for each duplicate.
//   - [RunSQL]: for handlers that use database/sql or an ORM.
//   - [Guard.ClaimTx], [Guard.ClaimSQL]: for a transaction that you begin and commit yourself.
//
// These are for effects outside a transaction, such as an email, and are at-least-once:
//
//   - [WrapLease], [Guard.Lease]: skip duplicates, and exclude concurrent deliveries with a renewable lease.
//   - [WrapClaim]: the same for a fixed time, over any [ClaimingStore], such as Redis.
//   - [WrapSeen]: skip duplicates, over any [Store]. Concurrent deliveries both run.
//
// # The handler's transaction
//
// A handler returns nil to commit and an error to roll back. It must not end the transaction itself ([ErrTxControl]), run two
// statements concurrently ([ErrTxBusy]), ignore a failed statement ([ErrTxAborted]), or use the transaction after returning.
// Begin creates a savepoint, as usual. Writing through the pool instead is not exactly-once, and can deadlock the pool.
//
// A handler can run more than once per delivery, each time in a new transaction; see [RetryPolicy]. Give the context a
// deadline: nothing else limits the wait for a pooled connection, a statement or COMMIT.
//
// The [manual] covers each topic in full. Paths such as docs/errors.md refer to it.
//
// [manual]: https://github.com/txidem/txidem-go#documentation
package txidem

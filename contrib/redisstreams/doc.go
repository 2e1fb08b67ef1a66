// Package redistx consumes a Redis or Valkey stream with a txidem handler.
//
//	handle := txidem.Wrap(guard, Charge.MessageID, charge)
//	err := redistx.Consume(ctx, client, redistx.JSON("data", handle), &redistx.Config{
//		Stream: "charges", Group: "ledger", DeadLetter: "charges:dead",
//	})
//
// An entry is acked when the handler returns nil, retried with backoff after an error, and moved to [Config.DeadLetter] when
// it fails permanently. With [Config.DeadLetterStore] it is stored in PostgreSQL instead, from where it can be retried. While
// the database is unavailable the consumer pauses. The entries of a worker that died are taken over after [Config.MinIdle].
// Later entries overtake one that is retried.
//
// Redis itself can lose entries: in a failover, in a crash without appendfsync always, and when a stream is trimmed before
// they are acked. The README lists the required settings and permissions; docs/policy.md describes retries and pauses.
package redistx

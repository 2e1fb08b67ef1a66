// Package deadletter keeps failed messages in PostgreSQL, where an operator can inspect and retry them.
//
// Create the table with migrations.Config.DeadLetters, and give a [Store] to a broker adapter as its Config.DeadLetterStore. The
// adapter stores each dead letter before it acks the message. After [Store.Retry] or "txidem dead retry", it passes the letter
// to its usual handler. Nothing is republished, so the message keeps its id and other subscribers do not see it again.
//
// Without an adapter, call [Store.Put] instead of publishing to a dead-letter queue, and keep [Store.Run] running.
//
// See docs/dead-letters.md.
package deadletter

// Package natstx runs a txidem handler on a NATS JetStream pull consumer.
//
//	handle := txidem.Wrap(guard, Charge.MessageID, charge)
//	err := natstx.Consume(ctx, js, consumer, natstx.JSON(handle), &natstx.Config{DeadLetter: "dead.charges"})
//
// The handler's result decides what the server receives:
//
//	success or duplicate            Ack
//	an error                        NakWithDelay, following Config.Backoff
//	ErrInFlight, a system failure   InProgress; the message is retried within the same delivery
//	a permanent or the last error   the message under Config.DeadLetter and, once that is confirmed, Term
//
// Messages are extended with InProgress while a handler runs, so AckWait only determines how soon the messages of a crashed
// worker are redelivered.
//
// With [Config.DeadLetterStore], dead letters go to PostgreSQL instead, and [Consume] passes those that are marked for retry to
// the handler. Otherwise, to send a dead letter back, publish its body and all its headers to the subject in [HeaderSubject].
// Consume restores the original Nats-Msg-Id before it calls the handler.
//
// The README lists the required settings and permissions.
package natstx

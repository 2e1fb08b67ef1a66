// Package rabbitmqtx consumes a RabbitMQ queue with a txidem handler.
//
//	handle := txidem.Wrap(guard, Charge.MessageID, charge)
//	dial := func() (*amqp.Connection, error) { return amqp.Dial("amqp://localhost") }
//	err := rabbitmqtx.Consume(ctx, dial, "charges", rabbitmqtx.JSON(handle), &rabbitmqtx.Config{DeadLetter: "charges.dead"})
//
// A message is acked after its transaction commits. One that fails is republished to a delay queue, such as
// "charges.txidem.5s", from which the broker returns it to the end of the source. One that fails permanently is republished to
// [Config.DeadLetter] with the reason. The original is acked only after the broker has confirmed its replacement, so a broken
// connection can duplicate a message but not lose it.
//
// With [Config.DeadLetterStore], dead letters go to PostgreSQL without a publish, and [Consume] passes those that are marked for
// retry to the handler.
//
// While the database is unavailable, the consumer pauses and holds its messages. That spends neither [Config.GiveUpAfter] nor
// the queue's delivery limit.
//
// The README lists the required broker settings and permissions. RabbitMQ 3.10 or later is required.
package rabbitmqtx

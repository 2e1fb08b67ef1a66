// Package sqstx consumes a standard or FIFO Amazon SQS queue with a txidem handler.
//
//	handle := txidem.Wrap(guard, Charge.MessageID, charge)
//	err := sqstx.Consume(ctx, client, queueURL, sqstx.JSON(handle), nil)
//
// A message is deleted only after its effect is committed or its dead letter is stored. Its visibility timeout is extended
// while a handler runs. A failed message is redelivered with backoff, and blocks its FIFO group meanwhile. While the database is
// unavailable, the consumer stops receiving and keeps its messages invisible, so their receive counts do not rise.
//
// A message that fails permanently, or [Config.GiveUpAfter] times, is sent to [Config.DeadLetter] with the reason. With
// [Config.DeadLetterStore] it goes to PostgreSQL instead, and [Consume] passes it to the handler again when it is marked for
// retry. The queue's redrive policy, if it has one, still moves messages whose workers crash.
//
// The package is tested on the moto emulator, not on AWS itself. The README lists the required settings and permissions, and
// explains how to send dead letters back.
package sqstx

// Package watermilltx adapts txidem handlers to a Watermill router, so that their effects in PostgreSQL happen exactly once
// per message with any Pub/Sub.
//
//	settle, err := watermilltx.Settle(publisher, "charges.poison")
//	…
//	router.AddMiddleware(settle)
//	router.AddConsumerHandler("ledger", "charges", subscriber,
//		watermilltx.Handler(txidem.Wrap(guard, watermilltx.UUID, charge)))
//
//	func charge(ctx context.Context, tx pgx.Tx, msg *message.Message) error {
//		_, err := tx.Exec(ctx, `INSERT INTO charges …`)
//		return err
//	}
//
// The guarantee applies per consumer and message id, to writes through tx. Anything else the handler does is at-least-once.
package watermilltx

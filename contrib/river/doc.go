// Package rivertx wraps River workers so that their effects in PostgreSQL happen exactly once per message, even if a job is
// retried or inserted twice.
//
// The worker's writes, the message's record and the job's completion commit in one transaction:
//
//	river.AddWorker(workers, rivertx.Wrap(guard, Charge.MessageID, &ChargeWorker{}))
//
//	func (w *ChargeWorker) Work(ctx context.Context, tx pgx.Tx, job *river.Job[Charge]) error {
//		_, err := tx.Exec(ctx, `INSERT INTO charges …`, job.Args.Account, job.Args.Cents)
//		return err
//	}
//
// The guarantee applies per consumer and message id, to writes through tx. Anything else the worker does is at-least-once.
package rivertx

// Package txidemtest provides test helpers for code that uses txidem.
//
// [Break] verifies that a handler takes effect exactly once despite dropped connections, terminated sessions and canceled
// contexts. [NewDatabase] creates a database for one test. [RequireProcessed] and [RequireNotProcessed] assert the state of
// a message, and [Age] simulates the passage of time.
//
//	func TestLedger(t *testing.T) {
//		pool := txidemtest.NewDatabase(t, "postgres://localhost", nil)
//		… // CREATE TABLE charges
//		txidemtest.Break(t, pool, func(ctx context.Context, pool *pgxpool.Pool, id string) error {
//			ledger, err := NewLedger(pool) // calls txidem.New and txidem.Wrap
//			if err != nil {
//				return err
//			}
//			return ledger.Handle(ctx, Charge{ID: id, Account: "alice", Cents: 250})
//		}, txidemtest.Count(t, pool, `SELECT count(*) FROM charges`))
//	}
//
// [TestStore] checks a custom implementation of [txidem.Store].
package txidemtest

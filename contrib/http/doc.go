// Package idempotent is net/http middleware that implements the IETF draft "The Idempotency-Key HTTP Header Field" for
// handlers that write to PostgreSQL.
//
// The handler's writes, the key and the response commit in one transaction, and the response is sent after COMMIT succeeds.
// A retry receives the stored response, even if the server crashed before sending it the first time:
//
//	keys, err := idempotent.New(guard, &idempotent.Config{Scope: tenant})
//	…
//	mux.Handle("POST /charges", keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
//		_, err := tx.Exec(r.Context(), `INSERT INTO charges …`)
//		…
//		w.WriteHeader(http.StatusCreated)
//		return nil
//	}))
//
// Writes through the transaction happen exactly once per caller and key, within the guard's retention. Anything else the
// handler does can happen more than once. [Middleware.Handle] describes which responses are stored.
package idempotent

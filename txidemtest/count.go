package txidemtest

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Count returns an effects function for [Break] that runs query. The query must return one integer; otherwise the function
// fails the test immediately.
func Count(tb testing.TB, pool *pgxpool.Pool, query string) func() int {
	tb.Helper()
	return func() (n int) {
		tb.Helper()
		if err := pool.QueryRow(tb.Context(), query).Scan(&n); err != nil {
			tb.Fatalf("txidemtest.Count: %v", err)
		}
		return n
	}
}

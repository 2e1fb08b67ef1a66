// Package vetted is input for txidemvet.
package vetted

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

// Charge writes outside its transaction.
func Charge(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, id string) (txidem.Outcome, error) {
	return g.Process(ctx, id, func(ctx context.Context, _ pgx.Tx) error {
		_, err := pool.Exec(ctx, "INSERT INTO charges DEFAULT VALUES")
		return err
	})
}

package payment

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
)

// CreateTables creates this package's tables in the first schema of the pool's search_path. They deliberately have no unique
// constraint on message_id, so that duplicate charges are visible. A real service should add one.
func CreateTables(ctx context.Context, pool *pgxpool.Pool) error {
	_, err := pool.Exec(ctx, `
		CREATE TABLE charges (
			id           bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
			message_id   text   NOT NULL,
			account      text   NOT NULL,
			amount_cents bigint NOT NULL
		);
		CREATE TABLE ledger (
			charge_id    bigint NOT NULL REFERENCES charges,
			account      text   NOT NULL,
			amount_cents bigint NOT NULL
		)`)
	return err
}

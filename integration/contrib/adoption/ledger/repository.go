// Package ledger is the data layer of an existing service. It does not import txidem.
package ledger

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// DBTX is implemented by *pgxpool.Pool and pgx.Tx.
type DBTX interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Repository stores charges.
type Repository struct{ db DBTX }

// NewRepository returns a Repository that runs its statements on db.
func NewRepository(db DBTX) *Repository { return &Repository{db: db} }

// Insert stores one charge.
func (r *Repository) Insert(ctx context.Context, account string, cents int64) error {
	_, err := r.db.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ($1, $2)`, account, cents)
	return err
}

package cli

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// The transactions are READ COMMITTED whatever the role's default is: in another one a copy in flight is a conflict, and a
// look can wait for everybody who writes.
var (
	looking  = pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadOnly}
	claiming = pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite}
)

// patience replaces the role's timeouts. To count a large table takes its time, but an operator who looks at one that is
// locked wants to know that soon.
const patience = "SELECT set_config('statement_timeout', '0', true), set_config('lock_timeout', '5s', true)"

// reading calls fn with a transaction that only reads.
func reading(ctx context.Context, pool *pgxpool.Pool, fn func(tx pgx.Tx) error) error {
	err := pgx.BeginTxFunc(ctx, pool, looking, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, patience); err != nil {
			return err
		}
		return fn(tx)
	})
	var refusal *pgconn.PgError
	if errors.As(err, &refusal) && refusal.Code == lockNotAvailable {
		return fail(Busy, "the table is locked, possibly by a migration: try again later")
	}
	return err
}

// readValue runs a query that returns one value.
func readValue[T any](ctx context.Context, pool *pgxpool.Pool, query string, args ...any) (value T, err error) {
	err = reading(ctx, pool, func(tx pgx.Tx) error { return tx.QueryRow(ctx, query, args...).Scan(&value) })
	return value, err
}

// lockNotAvailable is the SQLSTATE after a lock_timeout.
const lockNotAvailable = "55P03"

// Package control has handlers that end their transaction.
package control

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

func wrong(ctx context.Context, guard *txidem.Guard, db *sql.DB) {
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		defer tx.Rollback(ctx) // want `calls Rollback on its transaction`
		_, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`)
		return err
	})
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		defer func() { _ = tx.Rollback(ctx) }() // want `calls Rollback on its transaction`
		_, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`)
		return err
	})
	_, _ = txidem.RunSQL(ctx, db, nil, guard, "m", func(ctx context.Context, tx *sql.Tx) error {
		return tx.Commit() // want `calls Commit on its transaction`
	})
}

func right(ctx context.Context, guard *txidem.Guard) {
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		savepoint, err := tx.Begin(ctx)
		if err != nil {
			return err
		}
		defer savepoint.Rollback(ctx)
		return savepoint.Commit(ctx)
	})
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) (err error) {
		defer func() {
			if err != nil {
				_ = tx.Rollback(ctx)
			}
		}()
		_, err = tx.Exec(ctx, `INSERT INTO charges VALUES (1)`)
		return err
	})
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil {
			_ = tx.Rollback(ctx)
			return err
		}
		return nil
	})
}

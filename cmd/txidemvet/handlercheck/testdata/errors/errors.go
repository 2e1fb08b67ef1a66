// Package errors has handlers that return nil although a statement has failed.
package errors

import (
	"context"
	"database/sql"
	"errors"
	"log"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/txidem"
)

func wrong(ctx context.Context, guard *txidem.Guard, db *sql.DB) {
	for _, h := range []txidem.Handler{} {
		_, _ = guard.Process(ctx, "m", h)
	}
	_, _ = guard.Process(ctx, "m", unchecked)
	_, _ = guard.Process(ctx, "m", overwritten)
	_, _ = guard.Process(ctx, "m", logged)
	_, _ = guard.Process(ctx, "m", duplicate)
	_, _ = guard.Process(ctx, "m", asked)
	_, _ = guard.Process(ctx, "m", generated)
	_, _ = guard.Process(ctx, "m", batch)
	_, _ = txidem.RunSQL(ctx, db, nil, guard, "m", scanned)
}

func unchecked(ctx context.Context, tx pgx.Tx) error {
	tx.Exec(ctx, `INSERT INTO charges VALUES (1)`)        // want `the error of Exec is ignored`
	_, _ = tx.Exec(ctx, `INSERT INTO charges VALUES (1)`) // want `the error of Exec is ignored`
	return nil
}

func overwritten(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`) // want `the error of Exec is ignored`
	_, err = tx.Exec(ctx, `INSERT INTO charges VALUES (2)`)
	return err
}

func logged(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil { // want `returns nil after Exec has failed`
		log.Print(err)
	}
	return nil
}

func duplicate(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`) // want `returns nil after Exec has failed`
	var failure *pgconn.PgError
	if errors.As(err, &failure) && failure.Code == "23505" {
		return nil
	}
	return err
}

func asked(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil { // want `returns nil after Exec has failed`
		if isDuplicate(err) {
			return nil
		}
		return err
	}
	return nil
}

func isDuplicate(err error) bool {
	var failure *pgconn.PgError
	return errors.As(err, &failure) && failure.Code == "23505"
}

func batch(ctx context.Context, tx pgx.Tx) error {
	b := &pgx.Batch{}
	b.Queue(`INSERT INTO charges VALUES (1)`)
	tx.SendBatch(ctx, b).Close() // want `the error of SendBatch is ignored`
	return nil
}

func scanned(ctx context.Context, tx *sql.Tx) error {
	var cents int
	err := tx.QueryRowContext(ctx, `SELECT cents FROM accounts`).Scan(&cents) // want `returns nil after QueryRowContext has failed`
	if err != nil {
		return nil
	}
	_, err = tx.ExecContext(ctx, `INSERT INTO charges VALUES ($1)`, cents)
	return err
}

func generated(ctx context.Context, tx pgx.Tx) error {
	q := (&Queries{}).WithTx(tx)
	_ = q.InsertCharge(ctx, 1) // want `the error of InsertCharge is ignored`
	return nil
}

// Queries have the shape of those that sqlc generates.
type Queries struct{ db pgx.Tx }

func (q *Queries) WithTx(tx pgx.Tx) *Queries { return &Queries{tx} }

func (q *Queries) InsertCharge(ctx context.Context, cents int) error {
	_, err := q.db.Exec(ctx, `INSERT INTO charges VALUES ($1)`, cents)
	return err
}

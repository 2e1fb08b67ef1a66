// Package readme has the handlers of the README.
package readme

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

type shop struct {
	pool  *pgxpool.Pool
	guard *txidem.Guard
	store interface {
		Save(ctx context.Context) error
	}
}

const (
	charge  = `INSERT INTO charges (cents) VALUES (500)`
	receipt = `INSERT INTO receipts (cents) VALUES (500)`
)

func insert(ctx context.Context, tx pgx.Tx, sql string) error {
	_, err := tx.Exec(ctx, sql)
	return err
}

func (s *shop) deliver(ctx context.Context) {
	_, _ = s.guard.Process(ctx, "m", s.outside)
	_, _ = s.guard.Process(ctx, "m", s.inside)
	_, _ = s.guard.Process(ctx, "m", s.unused)
	_, _ = s.guard.Process(ctx, "m", s.used)
	_, _ = s.guard.Process(ctx, "m", s.parallel)
	_, _ = s.guard.Process(ctx, "m", s.batched)
	_, _ = s.guard.Process(ctx, "m", s.hidden)
	_, _ = s.guard.Process(ctx, "m", s.undone)
	_, _ = s.guard.Process(ctx, "m", s.ended)
	_, _ = s.guard.Process(ctx, "m", s.left)
	_, _ = s.guard.Process(ctx, "m", s.called)
	_, _ = s.guard.Process(ctx, "m", s.noted)
}

func (s *shop) outside(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, charge); err != nil {
		return err
	}
	_, err := s.pool.Exec(ctx, receipt) // wrong // want `uses s.pool outside`
	return err
}

func (s *shop) inside(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, charge); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, receipt) // right
	return err
}

func (s *shop) unused(ctx context.Context, _ pgx.Tx) error {
	return s.store.Save(ctx) // wrong // want `calls Save and leaves its transaction unused`
}

func (s *shop) used(ctx context.Context, tx pgx.Tx) error {
	return insert(ctx, tx, charge) // right
}

func (s *shop) parallel(ctx context.Context, tx pgx.Tx) error {
	var all sync.WaitGroup
	errs := make([]error, 2)
	all.Go(func() { errs[0] = insert(ctx, tx, charge) })  // wrong // want `a goroutine uses the transaction`
	all.Go(func() { errs[1] = insert(ctx, tx, receipt) }) // wrong // want `a goroutine uses the transaction`
	all.Wait()
	return errors.Join(errs...)
}

func (s *shop) batched(ctx context.Context, tx pgx.Tx) error {
	b := &pgx.Batch{}
	b.Queue(charge)
	b.Queue(receipt)
	return tx.SendBatch(ctx, b).Close() // right: one round trip
}

func (s *shop) hidden(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, charge) // want `returns nil after Exec has failed`
	var failure *pgconn.PgError
	if errors.As(err, &failure) && failure.Code == "23505" {
		return nil // wrong: the unique violation aborted the transaction
	}
	return err
}

func (s *shop) undone(ctx context.Context, tx pgx.Tx) error {
	err := pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return insert(ctx, tx, charge) }) // right: a savepoint
	var failure *pgconn.PgError
	if errors.As(err, &failure) && failure.Code == "23505" {
		return nil
	}
	return err
}

func (s *shop) ended(ctx context.Context, tx pgx.Tx) error {
	defer tx.Rollback(ctx) // wrong // want `calls Rollback on its transaction`
	return insert(ctx, tx, charge)
}

func (s *shop) left(ctx context.Context, tx pgx.Tx) error {
	return insert(ctx, tx, charge) // right: txidem commits, or rolls back
}

func (s *shop) called(ctx context.Context, tx pgx.Tx) error {
	if err := insert(ctx, tx, charge); err != nil {
		return err
	}
	_, err := http.Post("https://mail.example", "text/plain", bytes.NewBufferString(receipt)) // can repeat // want `hint`
	return err
}

func (s *shop) noted(ctx context.Context, tx pgx.Tx) error {
	if err := insert(ctx, tx, charge); err != nil {
		return err
	}
	return insert(ctx, tx, receipt) // right: an outbox table, which another worker sends from
}

func (s *shop) skipped(ctx context.Context, tx pgx.Tx, id string) error {
	outcome, err := s.guard.ClaimTx(ctx, tx, id)
	if outcome == txidem.Processed { // wrong: never true // want `ClaimTx never returns txidem.Processed`
		return insert(ctx, tx, charge)
	}
	return err
}

func (s *shop) claimed(ctx context.Context, tx pgx.Tx, id string) error {
	outcome, err := s.guard.ClaimTx(ctx, tx, id)
	if err != nil || outcome == txidem.Duplicate { // right
		return err
	}
	return insert(ctx, tx, charge)
}

func (s *shop) repeated(ctx context.Context, tx pgx.Tx, id string) error {
	if _, err := s.guard.ClaimTx(ctx, tx, id); err != nil { // wrong // want `result of ClaimTx is ignored`
		return err
	}
	return insert(ctx, tx, charge)
}

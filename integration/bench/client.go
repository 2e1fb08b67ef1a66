package main

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/txidem/txidem-go/txidem"
)

// client holds the connections that all contenders share.
type client struct {
	pool  *pgxpool.Pool
	db    *sql.DB // borrows its connections from pool
	guard *txidem.Guard
}

// newClient empties the tables and connects. The arguments are those of [lab.pool].
func (l *lab) newClient(ctx context.Context, at place, conns int, watch *turns) (*client, error) {
	if err := l.truncate(ctx); err != nil {
		return nil, err
	}
	pool, err := l.pool(ctx, at, conns, watch)
	if err != nil {
		return nil, err
	}
	guard, err := txidem.New(pool, &txidem.Config{Consumer: consumer})
	if err != nil {
		pool.Close()
		return nil, err
	}
	return &client{pool: pool, db: stdlib.OpenDBFromPool(pool), guard: guard}, nil
}

func (c *client) close() {
	_ = c.db.Close() // it holds no idle connections
	c.pool.Close()
}

// insertEffect is the handler's work. All handlers send this text, but those of many messages at once.
const insertEffect = `INSERT INTO bench_effects (message_id, cents) VALUES ($1::text, $2::bigint)`

// cents is what each effect carries.
const cents = 500

// effect is the handler's work in a transaction.
func effect(ctx context.Context, tx pgx.Tx, id string) error {
	_, err := tx.Exec(ctx, insertEffect, id, cents)
	return err
}

// insertEffects is insertEffect for many messages.
const insertEffects = `INSERT INTO bench_effects (message_id, cents) SELECT id, $2::bigint FROM unnest($1::text[]) AS id`

// effects is the handler's work for many messages.
func effects(ctx context.Context, tx pgx.Tx, ids []string) error {
	_, err := tx.Exec(ctx, insertEffects, ids, cents)
	return err
}

// effectSQL is effect for database/sql.
func effectSQL(ctx context.Context, tx *sql.Tx, id string) error {
	_, err := tx.ExecContext(ctx, insertEffect, id, cents)
	return err
}

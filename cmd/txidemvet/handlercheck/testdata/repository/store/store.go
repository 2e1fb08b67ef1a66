// Package store is a repository layer that does not import txidem.
package store

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

type DBTX interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

func insert(ctx context.Context, db DBTX) error {
	_, err := db.Exec(ctx, `INSERT INTO charges VALUES (1)`)
	return err
}

type Pooled struct{ pool *pgxpool.Pool }

func (p *Pooled) Insert(ctx context.Context) error          { return insert(ctx, p.pool) }
func (*Pooled) InsertIn(ctx context.Context, db DBTX) error { return insert(ctx, db) }
func (p *Pooled) Idle(context.Context) int32                { return p.pool.Stat().IdleConns() }

func (p *Pooled) InsertMaybeIn(ctx context.Context, tx pgx.Tx) error {
	if tx == nil {
		return p.Insert(ctx)
	}
	return insert(ctx, tx)
}

type Generic[T any] struct{ pool *pgxpool.Pool }

func (g Generic[T]) Insert(ctx context.Context, _ T) error { return insert(ctx, g.pool) }

var db *sql.DB

func Insert() error {
	_, err := db.Exec(`INSERT INTO charges VALUES (1)`)
	return err
}

type Prepared struct{ insert *sql.Stmt }

func (p Prepared) Insert(ctx context.Context) error {
	_, err := p.insert.ExecContext(ctx)
	return err
}

// Portable runs on a pool or a transaction.
type Portable struct{ db DBTX }

func NewPortable(db DBTX) *Portable                  { return &Portable{db} }
func (p *Portable) Use(db DBTX)                      { p.db = db }
func (p *Portable) Insert(ctx context.Context) error { return insert(ctx, p.db) }

type txKey struct{}

// Contextual prefers the transaction in its context.
type Contextual struct{ pool *pgxpool.Pool }

func (c *Contextual) Insert(ctx context.Context) error {
	if tx, ok := ctx.Value(txKey{}).(pgx.Tx); ok {
		return insert(ctx, tx)
	}
	return insert(ctx, c.pool)
}

func Join(ctx context.Context, tx pgx.Tx) (context.Context, error) {
	return context.WithValue(ctx, txKey{}, tx), nil
}

type Beginner interface {
	Begin(context.Context) (pgx.Tx, error)
}

type Manager struct{ db Beginner }

func NewManager(db Beginner) (*Manager, error) { return &Manager{db}, nil }

func (m *Manager) Do(ctx context.Context, fn func(context.Context) error) error {
	return pgx.BeginFunc(ctx, m.db, func(tx pgx.Tx) error { return fn(context.WithValue(ctx, txKey{}, tx)) })
}

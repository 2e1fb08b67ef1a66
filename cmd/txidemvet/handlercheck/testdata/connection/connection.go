// Package connection has handlers that work beside their transaction.
package connection

import (
	"context"
	"database/sql"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

var db *sql.DB

type service struct {
	pool    *pgxpool.Pool
	shards  map[string]*pgxpool.Pool
	conn    *pgx.Conn
	guard   *txidem.Guard
	jobs    *jobs[pgx.Tx]
	queries *queries
}

// jobs has the shape of River's client.
type jobs[T any] struct{}

func (*jobs[T]) Insert(context.Context, string) error      { return nil }
func (*jobs[T]) InsertTx(context.Context, T, string) error { return nil }

func jobsFrom(context.Context) *jobs[pgx.Tx] { return nil }

func (s *service) literals(ctx context.Context, pool *pgxpool.Pool) {
	_, _ = s.guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `UPDATE accounts SET cents = 0`); err != nil {
			return err
		}
		_, err := pool.Exec(ctx, `INSERT INTO charges VALUES (1)`) // want `uses pool outside its transaction`
		return err
	})
	_, _ = s.guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		own := s.pool
		return pgx.BeginFunc(ctx, own, func(pgx.Tx) error { return nil }) // want `uses s.pool outside`
	})
	_, _ = s.guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		return pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error {
			return newQueries(s.conn).insert(ctx) // want `uses s.conn outside`
		})
	})
}

func (s *service) named(ctx context.Context) {
	_, _ = s.guard.Process(ctx, "m", s.charge)
	_, _ = s.guard.Process(ctx, "m", s.both)
	_, _ = txidem.RunSQL(ctx, db, nil, s.guard, "m", global)
}

func (s *service) charge(ctx context.Context, tx pgx.Tx) error {
	conn, err := s.pool.Acquire(ctx) // want `uses s.pool outside`
	if err != nil {
		return err
	}
	defer conn.Release()
	_, err = conn.Exec(ctx, `INSERT INTO charges VALUES (1)`)
	return err
}

// receipt is called for its own sake.
func (s *service) receipt(ctx context.Context) error { return s.write(ctx) }

func (s *service) write(ctx context.Context) error {
	_, err := s.pool.Exec(ctx, `INSERT INTO receipts VALUES (1)`)
	return err
}

func (s *service) both(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil {
		return err
	}
	if err := s.jobs.InsertTx(ctx, tx, "mail"); err != nil {
		return err
	}
	if err := s.jobs.Insert(ctx, "mail"); err != nil { // want `uses s.jobs outside`
		return err
	}
	if err := jobsFrom(ctx).InsertTx(ctx, tx, "mail"); err != nil {
		return err
	}
	if err := jobsFrom(ctx).Insert(ctx, "mail"); err != nil { // want `uses a connection outside`
		return err
	}
	if err := s.queries.insert(ctx); err != nil { // want `uses s.queries outside`
		return err
	}
	if _, err := s.shards["eu"].Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil { // want `uses s.shards outside`
		return err
	}
	return s.receipt(ctx) // want `calls receipt, which uses s.pool outside`
}

func global(ctx context.Context, tx *sql.Tx) error {
	_, err := db.ExecContext(ctx, `INSERT INTO charges VALUES (1)`) // want `uses db outside`
	return err
}

// queries have the shape of those that sqlc generates.
type queries struct{ db pgxExecer }

type pgxExecer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

func newQueries(db pgxExecer) *queries { return &queries{db} }

func (q *queries) WithTx(tx pgx.Tx) *queries { return &queries{tx} }

func (q *queries) insert(ctx context.Context) error {
	_, err := q.db.Exec(ctx, `INSERT INTO charges VALUES (1)`)
	return err
}

// repository works on whatever it is made for, and begins a transaction in it.
type repository struct {
	db interface {
		pgxExecer
		Begin(ctx context.Context) (pgx.Tx, error)
	}
}

func (r repository) insert(ctx context.Context) error {
	return pgx.BeginFunc(ctx, r.db, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`)
		return err
	})
}

// store works on its pool, unless it is given a transaction.
type store struct{ pool *pgxpool.Pool }

func newStore(pool *pgxpool.Pool) *store { return &store{pool} }

func (s *store) insert(ctx context.Context) error {
	_, err := s.pool.Exec(ctx, `INSERT INTO charges VALUES (1)`)
	return err
}

func (*store) insertTx(ctx context.Context, tx pgx.Tx) error { return newQueries(tx).insert(ctx) }

func made(guard *txidem.Guard, pool *pgxpool.Pool) {
	_, _ = guard.Process(context.Background(), "m", func(ctx context.Context, tx pgx.Tx) error {
		return newStore(pool).insertTx(ctx, tx)
	})
	_, _ = guard.Process(context.Background(), "m", func(ctx context.Context, tx pgx.Tx) error {
		s := newStore(pool) // want `uses pool outside`
		if err := s.insertTx(ctx, tx); err != nil {
			return err
		}
		return s.insert(ctx)
	})
}

type txKey struct{}

// withTx returns a context for a ledger.
func withTx(ctx context.Context, tx pgx.Tx) context.Context {
	return context.WithValue(ctx, txKey{}, tx)
}

// ledger works on its pool, unless there is a transaction in the context.
type ledger struct{ pool *pgxpool.Pool }

func (l *ledger) insert(ctx context.Context) error {
	if tx, found := ctx.Value(txKey{}).(pgx.Tx); found {
		return newQueries(tx).insert(ctx)
	}
	return newQueries(l.pool).insert(ctx)
}

func inContext(ctx context.Context, guard *txidem.Guard, l *ledger) {
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error { return l.insert(withTx(ctx, tx)) })
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		ctx, cancel := context.WithCancel(context.WithValue(ctx, txKey{}, tx))
		defer cancel()
		return func() error { return l.insert(ctx) }()
	})
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		if _, err := l.pool.Exec(withTx(ctx, tx), `INSERT INTO charges VALUES (1)`); err != nil { // want `uses l.pool outside`
			return err
		}
		return l.insert(withTx(ctx, tx))
	})
}

func right(ctx context.Context, guard *txidem.Guard, pool *pgxpool.Pool, wake chan<- func() error) error {
	_, err := guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		slog.InfoContext(ctx, "pool", "free", pool.Stat().IdleConns())
		wake <- func() error { return pool.Ping(ctx) }
		later := func() error { _, err := pool.Exec(ctx, `NOTIFY charges`); return err }
		wake <- later // which runs it when this has returned
		if _, err := tx.Conn().Exec(ctx, `SET LOCAL work_mem = '1MB'`); err != nil {
			return err
		}
		if err := newQueries(pgxExecer(nil)).WithTx(tx).insert(ctx); err != nil {
			return err
		}
		if err := newQueries(tx).insert(ctx); err != nil {
			return err
		}
		return repository{tx}.insert(ctx)
	})
	if err != nil {
		return err
	}
	_, err = pool.Exec(ctx, `INSERT INTO charges VALUES (1)`)
	return err
}

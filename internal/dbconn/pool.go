// Package dbconn hides the differences between pgx and database/sql: acquiring connections, running queries, and ending
// transactions so that their outcome is known. It knows nothing about records.
package dbconn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlerctx"
	"github.com/txidem/txidem-go/internal/retry"
)

// Pool lends connections. Exactly one of Pgx and SQL is set.
type Pool struct {
	Pgx interface {
		Acquire(ctx context.Context) (*pgxpool.Conn, error)
	}
	SQL   *sql.DB
	Retry retry.Policy

	// Prepare runs each time that a connection is lent.
	Prepare func(context.Context, Querier) error
}

// IsNil also detects a nil pointer in an interface, such as the pool of a failed New or the transaction of a failed Begin.
func IsNil(v any) bool {
	r := reflect.ValueOf(v)
	return v == nil || r.Kind() == reflect.Pointer && r.IsNil()
}

// ID is equal for Pools over the same driver pool.
func (p *Pool) ID() handlerctx.PoolID {
	switch {
	case p.SQL != nil:
		return p.SQL
	case reflect.ValueOf(p.Pgx).Comparable():
		return p.Pgx
	default:
		return p
	}
}

// Acquire takes a connection from the pgx pool.
func (p *Pool) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	conn, err := p.Pgx.Acquire(ctx)
	if err != nil {
		err = fault.NoConnection(ctx, err)
		if ctx.Err() != nil && handlerctx.HoldsConn(ctx, p.ID()) {
			err = fmt.Errorf("%w: the calling handler already holds a connection of this pool: "+
				"use its tx (ClaimTx), or a larger pool", err)
		}
		return nil, err
	}
	if err := p.Prepare(ctx, Pgx(conn)); err != nil {
		conn.Release()
		return nil, err
	}
	return conn, nil
}

// Do lends a session to fn, and retries failures that a new connection or transaction can fix. fn must be safe to repeat,
// unless it returns fault.ErrCommitUnknown.
func (p *Pool) Do(ctx context.Context, fn func(Session) error) error {
	budget := p.Retry.Start()
	for {
		closed, err := p.lend(ctx, fn)
		if err == nil {
			return nil
		}
		d, err := retry.Decide(retry.Failure{Phase: retry.PhaseClaim, Err: err, CtxErr: ctx.Err(), ConnClosed: closed})
		if !budget.Wait(ctx, d, 0) {
			return err
		}
	}
}

// Read is Do for [Session.Read].
func (p *Pool) Read(ctx context.Context, fn func(Querier) error) error {
	return p.Do(ctx, func(s Session) error { return s.Read(ctx, fn) })
}

// WriteIdempotent is Do for [Session.Write], for a fn that is safe to repeat even after it has committed. It repeats fn once if
// the outcome of COMMIT is unknown.
func (p *Pool) WriteIdempotent(ctx context.Context, opts pgx.TxOptions, fn func(Querier) error) error {
	write := func(s Session) error { return s.Write(ctx, opts, fn) }
	err := p.Do(ctx, write)
	if errors.Is(err, fault.ErrCommitUnknown) && ctx.Err() == nil {
		err = p.Do(ctx, write)
	}
	return err
}

// Once is Do without retries.
func (p *Pool) Once(ctx context.Context, fn func(Session) error) error {
	_, err := p.lend(ctx, fn)
	return err
}

// lend also reports whether the connection broke.
func (p *Pool) lend(ctx context.Context, fn func(Session) error) (closed bool, err error) {
	if p.SQL != nil {
		return p.lendSQL(ctx, fn)
	}
	conn, err := p.Acquire(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Release()
	s := PgxSession(conn)
	err = fn(s)
	closed = conn.Conn().IsClosed()
	return closed, s.DiscardIfReadOnly(ctx, err)
}

func (p *Pool) lendSQL(ctx context.Context, fn func(Session) error) (closed bool, err error) {
	conn, err := p.SQL.Conn(ctx)
	if err != nil {
		return false, fault.NoConnection(ctx, err)
	}
	defer conn.Close() //nolint:errcheck // returns it to the pool
	s := SQLSession(conn)
	if err = p.Prepare(ctx, s.Querier); err == nil {
		err = fn(s)
	}
	closed = err != nil && ctx.Err() == nil && conn.PingContext(ctx) != nil
	return closed, s.DiscardIfReadOnly(ctx, err)
}

package dbconn

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
)

// Querier runs queries on a connection or transaction of either driver.
type Querier struct {
	pgx pgxQuerier
	sql sqlQuerier
}

type pgxQuerier interface {
	Query(ctx context.Context, query string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, query string, args ...any) pgx.Row
	Conn() *pgx.Conn
}

type sqlQuerier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// Pgx returns the Querier of a pgx connection or transaction.
func Pgx(q pgxQuerier) Querier { return Querier{pgx: q} }

// SQL returns the Querier of a database/sql connection or transaction.
func SQL(q sqlQuerier) Querier { return Querier{sql: q} }

// Row is a result row of either driver.
type Row interface{ Scan(dest ...any) error }

type scanFunc func(dest ...any) error

func (f scanFunc) Scan(dest ...any) error { return f(dest...) }

// Row returns the first row of a query, which runs when Scan is called. Without a row, Scan returns pgx.ErrNoRows.
func (q Querier) Row(ctx context.Context, query string, args ...any) Row {
	return scanFunc(func(dest ...any) error {
		if q.pgx != nil {
			return ExplainReadOnly(q.pgx.Conn(), q.pgx.QueryRow(ctx, query, args...).Scan(dest...))
		}
		found := false
		err := q.Each(ctx, query, args, func(row Row) error {
			if found {
				return nil
			}
			found = true
			return row.Scan(dest...)
		})
		if err == nil && !found {
			return pgx.ErrNoRows
		}
		return err
	})
}

// Run runs a query and discards its rows.
func (q Querier) Run(ctx context.Context, query string, args ...any) error {
	_, err := q.Exists(ctx, query, args...)
	return err
}

// Exists runs a query and reports whether it returned a row.
func (q Querier) Exists(ctx context.Context, query string, args ...any) (found bool, err error) {
	err = q.Each(ctx, query, args, func(Row) error {
		found = true
		return nil
	})
	return found && err == nil, err
}

// Each runs a query and passes each row to scan.
func (q Querier) Each(ctx context.Context, query string, args []any, scan func(Row) error) error {
	if q.pgx != nil {
		rows, err := q.pgx.Query(ctx, query, args...)
		if err == nil {
			defer rows.Close()
			err = ScanAll(rows, scan)
		}
		return ExplainReadOnly(q.pgx.Conn(), err)
	}
	rows, err := q.sql.QueryContext(ctx, query, args...) //nolint:rowserrcheck // ScanAll checks it
	if err == nil {
		defer rows.Close() //nolint:errcheck // for a panic
		err = cmp.Or(ScanAll(rows, scan), rows.Close())
	}
	return ExplainReadOnly(nil, err)
}

// Rows are the results of a query of either driver.
type Rows interface {
	Row
	Next() bool
	Err() error
}

// ScanAll passes each row to scan.
func ScanAll(rows Rows, scan func(Row) error) error {
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

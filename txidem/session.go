package txidem

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// session is a connection that is lent by the pool: one of the two.
type session struct {
	pgx *pgxpool.Conn
	sql *sql.Conn
}

// query runs a query on it.
func (s session) query(ctx context.Context, query string, args []any, scan func(scanner) error) error {
	if s.sql != nil {
		return sqlRow(s.sql)(ctx, query, args, scan)
	}
	return pgxRow(s.pgx)(ctx, query, args, scan)
}

// exec runs statements without parameters, as one message.
func (s session) exec(ctx context.Context, statements string) (err error) {
	if s.sql != nil {
		_, err = s.sql.ExecContext(ctx, statements)
	} else {
		_, err = s.pgx.Exec(ctx, statements)
	}
	return err
}

// asPgx calls fn with the pgx connection of the session. It reports false if the driver is not pgx.
func (s session) asPgx(fn func(*pgx.Conn)) (called bool) {
	if s.sql == nil {
		fn(s.pgx.Conn())
		return true
	}
	_ = s.sql.Raw(func(driverConn any) error { // fails on a closed connection
		if conn, ok := driverConn.(interface{ Conn() *pgx.Conn }); ok {
			fn(conn.Conn())
			called = true
		}
		return nil
	})
	return called
}

// lender lends a session to fn, and reports whether the connection has broken.
type lender func(ctx context.Context, fn func(s session) error) (closed bool, err error)

// withRetry lends a session to fn, and again after a failure that a new connection or transaction can mend, within the
// time of [Config.Retry]. fn can be repeated without harm, or its error is ErrCommitUnknown.
func (g *Guard) withRetry(ctx context.Context, fn func(s session) error) error {
	return g.retrying(ctx, g.withSession, fn)
}

// retrying is withRetry for the sessions of any pool.
func (g *Guard) retrying(ctx context.Context, lend lender, fn func(s session) error) error {
	b := g.newBudget()
	for {
		closed, err := lend(ctx, fn)
		if err == nil {
			return nil
		}
		d, err := decide(failure{phase: phaseOpen, err: err, ctxErr: ctx.Err(), closed: closed})
		if !b.allows(ctx, d, 0) {
			return err
		}
	}
}

// withSession is the lender of the Guard's pool.
func (g *Guard) withSession(ctx context.Context, fn func(s session) error) (closed bool, err error) {
	if g.sqlDB != nil {
		return lendSQL(g.sqlDB)(ctx, g.afterDetection(ctx, fn))
	}
	conn, err := g.acquire(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Release()
	s := session{pgx: conn}
	err = fn(s)
	closed = conn.Conn().IsClosed()
	return closed, s.discardIfReadOnly(ctx, err)
}

// lendSQL returns the lender of a database/sql pool.
func lendSQL(db *sql.DB) lender {
	return func(ctx context.Context, fn func(s session) error) (closed bool, err error) {
		conn, err := db.Conn(ctx)
		if err != nil {
			return false, noConnection(ctx, err)
		}
		defer conn.Close() //nolint:errcheck // gives it back
		s := session{sql: conn}
		err = fn(s)
		closed = err != nil && ctx.Err() == nil && conn.PingContext(ctx) != nil
		return closed, s.discardIfReadOnly(ctx, err)
	}
}

// asker asks in a transaction.
type asker struct {
	row queryRow
	all queryAll
}

// readCommitted begins transactions that are READ COMMITTED whatever the session has, and have its access mode.
var readCommitted = pgx.TxOptions{
	BeginQuery:  beginQuery(pgx.TxOptions{IsoLevel: pgx.ReadCommitted}),
	CommitQuery: sqlgen.Commit,
}

// readCommittedSQL are the same for database/sql.
var readCommittedSQL = &sql.TxOptions{Isolation: sql.LevelReadCommitted}

// transact runs fn, which only reads, in a transaction, and rolls back, so that whoever counts the commits of a session
// counts messages and nothing else. There is a transaction for the sake of poolers, which may give each statement outside
// one to another server. It is READ COMMITTED, since a session whose default is serializable, read only and deferrable would
// wait for those that write.
func (s session) transact(ctx context.Context, fn func(asker) error) error {
	if s.sql != nil {
		// READ ONLY for the sake of drivers that would begin READ WRITE otherwise, which a standby refuses.
		tx, err := s.sql.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted, ReadOnly: true})
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // it only read
		return fn(asker{sqlRow(tx), sqlRows(tx)})
	}
	tx, err := s.pgx.BeginTx(ctx, readCommitted)
	if err != nil {
		return err
	}
	defer (&transaction{conn: s.pgx, tx: tx}).rollback(ctx)
	return fn(asker{pgxRow(tx), pgxRows(tx)})
}

// queryRow runs a query of one row at most and hands the row to scan.
type queryRow func(ctx context.Context, query string, args []any, scan func(scanner) error) error

// pgxRow asks by pgx.
func pgxRow(on interface {
	QueryRow(ctx context.Context, query string, args ...any) pgx.Row
	Conn() *pgx.Conn
},
) queryRow {
	return func(ctx context.Context, query string, args []any, scan func(scanner) error) error {
		return withReadOnly(on.Conn(), scan(on.QueryRow(ctx, query, args...)))
	}
}

// sqlRow asks by database/sql.
func sqlRow(on interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
},
) queryRow {
	return func(ctx context.Context, query string, args []any, scan func(scanner) error) error {
		rows, err := on.QueryContext(ctx, query, args...) //nolint:rowserrcheck // firstRow.Scan asks for it
		if err != nil {
			return withReadOnly(nil, err)
		}
		defer rows.Close() //nolint:errcheck // firstRow.Scan has read to the end or has an error of its own
		return withReadOnly(nil, scan(firstRow{rows}))
	}
}

// firstRow scans the first of rows as pgx does: without one it is pgx.ErrNoRows.
type firstRow struct{ rows *sql.Rows }

func (r firstRow) Scan(dest ...any) error {
	if !r.rows.Next() {
		return cmp.Or(r.rows.Err(), pgx.ErrNoRows)
	}
	if err := r.rows.Scan(dest...); err != nil {
		return err
	}
	r.rows.Next() // reads on, so that an error after the row is not lost
	return cmp.Or(r.rows.Err(), r.rows.Close())
}

// queryAll runs a query and hands each row to scan.
type queryAll func(ctx context.Context, query string, args []any, scan func(scanner) error) error

func pgxRows(tx pgx.Tx) queryAll {
	return func(ctx context.Context, query string, args []any, scan func(scanner) error) error {
		rows, err := tx.Query(ctx, query, args...)
		if err != nil {
			return err
		}
		defer rows.Close()
		return scanAll(rows, scan)
	}
}

func sqlRows(tx *sql.Tx) queryAll {
	return func(ctx context.Context, query string, args []any, scan func(scanner) error) error {
		rows, err := tx.QueryContext(ctx, query, args...) //nolint:rowserrcheck // scanAll asks for it
		if err != nil {
			return err
		}
		defer rows.Close() //nolint:errcheck // scanAll has read to the end or has an error of its own
		return scanAll(rows, scan)
	}
}

// scanAll hands each row to scan.
func scanAll(rows interface {
	scanner
	Next() bool
	Err() error
}, scan func(scanner) error,
) error {
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// writing begins transactions that are READ COMMITTED and may write whatever the session's defaults are.
var writing = pgx.TxOptions{
	BeginQuery:  beginQuery(pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite}),
	CommitQuery: sqlgen.Commit,
}

// write runs fn in a transaction that may write, and commits. Its error says that nothing is stored, unless it is
// ErrCommitUnknown. By pgx, COMMIT is sent also when ctx has ended by then, so that its outcome is known.
func (s session) write(ctx context.Context, fn func(asker) error) error {
	return s.commit(ctx, writing, fn)
}

// commit is write for a transaction with the options writing or readCommitted.
func (s session) commit(ctx context.Context, opts pgx.TxOptions, fn func(asker) error) error {
	if s.sql != nil {
		return s.commitSQL(ctx, opts == writing, fn)
	}
	tx, err := s.pgx.BeginTx(ctx, opts)
	if err != nil {
		return withContext(ctx, "BEGIN", err)
	}
	t := &transaction{conn: s.pgx, tx: tx}
	defer t.rollback(ctx)
	if err := fn(asker{pgxRow(tx), pgxRows(tx)}); err != nil {
		return err
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), endLimit)
	defer cancel()
	return t.commit(ending)
}

// commitSQL is commit for database/sql, whose options cannot ask for a transaction that may write.
func (s session) commitSQL(ctx context.Context, write bool, fn func(asker) error) error {
	tx, err := s.sql.BeginTx(ctx, readCommittedSQL)
	if err != nil {
		return withContext(ctx, "BEGIN", err)
	}
	defer tx.Rollback() //nolint:errcheck // does nothing after COMMIT; the driver closes what fails
	if write {
		if _, err := tx.ExecContext(ctx, "SET TRANSACTION READ WRITE"); err != nil {
			return withContext(ctx, "SET TRANSACTION", err)
		}
	}
	if err := fn(asker{sqlRow(tx), sqlRows(tx)}); err != nil {
		return err
	}
	return afterSQLCommit(ctx, tx.Commit())
}

package dbconn

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Session is a pooled connection of either driver.
type Session struct {
	Querier
	PgxConn *pgxpool.Conn // nil for database/sql
	sqlConn *sql.Conn
}

// PgxSession returns the Session of a pgx connection.
func PgxSession(conn *pgxpool.Conn) Session { return Session{Querier: Pgx(conn), PgxConn: conn} }

// SQLSession returns the Session of a database/sql connection.
func SQLSession(conn *sql.Conn) Session { return Session{Querier: SQL(conn), sqlConn: conn} }

// Exec sends one or more statements without parameters, as one message.
func (s Session) Exec(ctx context.Context, statements string) (err error) {
	if s.sqlConn != nil {
		_, err = s.sqlConn.ExecContext(ctx, statements)
	} else {
		_, err = s.PgxConn.Exec(ctx, statements)
	}
	return err
}

// AsPgx calls fn with the underlying pgx connection. It returns false if the driver is not pgx.
func (s Session) AsPgx(fn func(*pgx.Conn)) (called bool) {
	if s.sqlConn == nil {
		fn(s.PgxConn.Conn())
		return true
	}
	_ = s.sqlConn.Raw(func(driverConn any) error { // fails on a closed connection
		if conn, ok := driverConn.(interface{ Conn() *pgx.Conn }); ok {
			fn(conn.Conn())
			called = true
		}
		return nil
	})
	return called
}

// The options of txidem's own transactions. They override the session's isolation level: under a stricter one, a claim would
// fail when the delivery that it waited for commits, and a deferrable read would wait for every writer.
var (
	ReadCommitted = TxOptions(pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	ReadWrite     = TxOptions(pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite})
)

// Read runs fn in a transaction, because a pooler may otherwise send each statement to a different server. It rolls back, so
// that the server's count of commits remains a count of messages.
func (s Session) Read(ctx context.Context, fn func(Querier) error) error {
	if s.sqlConn != nil {
		// Without ReadOnly, some drivers begin READ WRITE, which a standby rejects.
		tx, err := s.sqlConn.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted, ReadOnly: true})
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // it only read
		return fn(SQL(tx))
	}
	tx, err := s.PgxConn.BeginTx(ctx, ReadCommitted)
	if err != nil {
		return err
	}
	defer (&Tx{Conn: s.PgxConn, tx: tx}).Rollback(ctx)
	return fn(Pgx(tx))
}

// Write runs fn in a transaction with the options ReadCommitted or ReadWrite, and commits. After an error nothing is stored,
// unless it is fault.ErrCommitUnknown. With pgx, the end of ctx does not interrupt COMMIT, so that its outcome is known.
func (s Session) Write(ctx context.Context, opts pgx.TxOptions, fn func(Querier) error) error {
	if s.sqlConn != nil {
		return s.writeSQL(ctx, opts, fn)
	}
	return (&Tx{Conn: s.PgxConn}).write(ctx, opts, fn)
}

// WriteReplicated is Write on a pgx connection, but returns fault.ErrNotReplicated if the wait for a synchronous standby was
// cancelled. fn must write, because otherwise COMMIT does not wait.
func (s Session) WriteReplicated(ctx context.Context, opts pgx.TxOptions, fn func(Querier) error) error {
	t := &Tx{Conn: s.PgxConn, Server: sqlgen.AnyServer}
	err := t.write(ctx, opts, fn)
	if err == nil && t.Server != 0 {
		return fault.ErrNotReplicated
	}
	return err
}

func (t *Tx) write(ctx context.Context, opts pgx.TxOptions, fn func(Querier) error) error {
	tx, err := t.Conn.BeginTx(ctx, opts)
	if err != nil {
		return fault.Wrap(ctx, "BEGIN", err)
	}
	t.tx = tx
	defer t.Rollback(ctx)
	if err := fn(Pgx(tx)); err != nil {
		return err
	}
	commitCtx, cancel := CleanupContext(ctx)
	defer cancel()
	return t.Commit(commitCtx)
}

func (s Session) writeSQL(ctx context.Context, opts pgx.TxOptions, fn func(Querier) error) error {
	tx, err := s.sqlConn.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	if err != nil {
		return fault.Wrap(ctx, "BEGIN", err)
	}
	defer tx.Rollback()                   //nolint:errcheck // a no-op after COMMIT; on failure the driver closes the connection
	if opts.AccessMode == pgx.ReadWrite { // sql.TxOptions cannot request it
		if _, err := tx.ExecContext(ctx, "SET TRANSACTION READ WRITE"); err != nil {
			return fault.Wrap(ctx, "SET TRANSACTION", err)
		}
	}
	if err := fn(SQL(tx)); err != nil {
		return err
	}
	return commitError(ctx, tx.Commit())
}

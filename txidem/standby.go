package txidem

import (
	"context"
	"database/sql/driver"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
)

// standbyError marks the error of a write that reached a standby. A new connection may reach the primary.
type standbyError struct{ error }

func (e standbyError) Unwrap() error { return e.error }

func onStandby(f *failure) bool { return errors.As(f.err, new(standbyError)) }

// discardIfReadOnly closes a connection whose write failed because its server is read-only. After a failover such
// connections stay healthy, so the pool would keep them for their whole lifetime. Some failover tools fence the old primary
// with default_transaction_read_only; that can also be a lasting setting, so only a standby's error is marked for a retry.
//
// It asks the server, because a pooler reports the parameters of whichever server it connected to first. The session's
// transaction must have ended.
func (s session) discardIfReadOnly(ctx context.Context, err error) error {
	if state := pgerr.State(err); state != pgerr.ReadOnly && state != pgerr.FeatureNotSupported { // of BEGIN READ WRITE
		return err
	}
	var standby string
	_ = s.query(ctx, "SHOW in_hot_standby", nil, func(row scanner) error { return row.Scan(&standby) }) // err stands
	if standby == "on" {
		s.discard(ctx)
		return standbyError{err}
	}
	if pgerr.State(err) == pgerr.ReadOnly {
		s.discard(ctx)
	}
	return err
}

// discardIfReadOnly rolls back first.
func (t *transaction) discardIfReadOnly(ctx context.Context, err error) error {
	t.rollback(ctx)
	return session{pgx: t.conn}.discardIfReadOnly(ctx, err)
}

// discard closes the connection, so that its pool replaces it.
func (s session) discard(ctx context.Context) {
	s.asPgx(func(conn *pgx.Conn) { _ = conn.Close(ctx) }) // a *sql.DB may borrow its connections from a pgxpool
	if s.sql != nil {
		_ = s.sql.Raw(func(any) error { return driver.ErrBadConn })
	}
}

// resetIfOnStandby is discardIfReadOnly for a caller's transaction. Its connection has to stay open for the rollback, so the
// whole pool is reset, which closes each connection when it is released.
func (g *Guard) resetIfOnStandby(tx pgx.Tx, err error) {
	if pgerr.State(err) != pgerr.ReadOnly {
		return
	}
	pool, resettable := g.db.(interface{ Reset() })
	if conn := tx.Conn(); resettable && conn != nil && conn.PgConn().ParameterStatus("in_hot_standby") == "on" {
		pool.Reset()
	}
}

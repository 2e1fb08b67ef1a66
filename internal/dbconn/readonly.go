package dbconn

import (
	"context"
	"database/sql/driver"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
)

// DiscardIfReadOnly closes a connection whose write failed because its server is read-only. After a failover such
// connections stay healthy, so the pool would keep them for their whole lifetime. Some failover tools fence the old primary
// with default_transaction_read_only; that can also be a lasting setting, so only a standby's error is marked for a retry.
//
// It asks the server, because a pooler reports the parameters of whichever server it connected to first. The session's
// transaction must have ended.
func (s Session) DiscardIfReadOnly(ctx context.Context, err error) error {
	state := pgerr.State(err)
	if state != pgerr.ReadOnly && state != pgerr.FeatureNotSupported { // the latter for BEGIN READ WRITE
		return err
	}
	var standby string
	_ = s.Row(ctx, "SHOW in_hot_standby").Scan(&standby) // err is the one to report
	if standby == "on" {
		s.discard(ctx)
		return fault.AsStandby(err)
	}
	if state == pgerr.ReadOnly {
		s.discard(ctx)
	}
	return err
}

// DiscardIfReadOnly rolls back, and then calls [Session.DiscardIfReadOnly].
func (t *Tx) DiscardIfReadOnly(ctx context.Context, err error) error {
	t.Rollback(ctx)
	return PgxSession(t.Conn).DiscardIfReadOnly(ctx, err)
}

// discard closes the connection, so that its pool replaces it.
func (s Session) discard(ctx context.Context) {
	s.AsPgx(func(conn *pgx.Conn) { _ = conn.Close(ctx) }) // a *sql.DB may borrow its connections from a pgxpool
	if s.sqlConn != nil {
		_ = s.sqlConn.Raw(func(any) error { return driver.ErrBadConn })
	}
}

// ResetIfOnStandby is DiscardIfReadOnly for a caller's transaction. Its connection has to stay open for the rollback, so the
// whole pool is reset, which closes each connection when it is released.
func (p *Pool) ResetIfOnStandby(tx pgx.Tx, err error) {
	if pgerr.State(err) != pgerr.ReadOnly {
		return
	}
	pool, resettable := p.Pgx.(interface{ Reset() })
	if conn := tx.Conn(); resettable && conn != nil && conn.PgConn().ParameterStatus("in_hot_standby") == "on" {
		pool.Reset()
	}
}

// ExplainReadOnly adds the cause and the remedy to a read-only error. conn is nil for database/sql.
func ExplainReadOnly(conn *pgx.Conn, err error) error {
	if pgerr.State(err) != pgerr.ReadOnly {
		return err
	}
	var standby, byDefault string
	if conn != nil {
		standby = conn.PgConn().ParameterStatus("in_hot_standby")
		byDefault = conn.PgConn().ParameterStatus("default_transaction_read_only")
	}
	switch {
	case standby == "on":
		return fmt.Errorf("%w: the server is a standby: connect to the primary", err)
	case byDefault == "on":
		return fmt.Errorf("%w: default_transaction_read_only is on: set Config.TxOptions.AccessMode to pgx.ReadWrite, "+
			"or begin your own transaction READ WRITE", err)
	case standby == "off" && byDefault == "off":
		return fmt.Errorf("%w: the transaction was begun READ ONLY: claim in a read-write transaction", err)
	default:
		return fmt.Errorf("%w: the server is a standby, default_transaction_read_only is on, or the transaction was begun "+
			"READ ONLY: run Guard.Check to find out which", err)
	}
}

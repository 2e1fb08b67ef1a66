package handlertx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqltext"
)

const (
	saveRole     = `SAVEPOINT "txidem: role"`
	rollbackRole = `ROLLBACK TO SAVEPOINT "txidem: role"`

	// setRole returns the current role, then sets the session user to $1 unless that is empty, and the role to $2. An empty $2
	// stands for the claim's role, which the claim saved in txidem.claim.
	setRole = `SELECT current_setting('role'),
  CASE WHEN $1::text <> '' THEN set_config('session_authorization', $1::text, true) END,
  set_config('role',
    coalesce(nullif($2::text, ''), nullif(current_setting('txidem.claim', true), ''), current_setting('role')), true)`
)

// ErrRoleSuspected marks a failure that an undetected role change would explain. The next attempt can succeed.
var ErrRoleSuspected = errors.New("the handler may have changed its role")

type missingRowError struct{ error }

func (e missingRowError) Unwrap() error { return e.error }

// RowMissing marks err as caused by a missing row, which row security may have hidden from the current role.
func RowMissing(err error) error { return missingRowError{err} }

// RoleSwitch runs the statements that follow a handler, and pays for [Tx.AsClaimRole] only if the handler needs it. The server
// does not report role changes, so one made inside a function shows only when a statement is denied; from then on every
// transaction switches. The zero value is ready, and safe for concurrent use.
type RoleSwitch struct{ always atomic.Bool }

// Run calls statements, which uses tx and returns [RowMissing] if it does not find its row.
func (r *RoleSwitch) Run(ctx context.Context, tx pgx.Tx, statements func() error) error {
	h, ok := tx.(*Tx)
	if !ok {
		return statements()
	}
	if r.always.Load() || h.state.roleChanged() {
		return h.AsClaimRole(ctx, statements)
	}
	err := statements()
	if denied(err) {
		r.always.Store(true)
		return fmt.Errorf("%w (%w)", err, ErrRoleSuspected)
	}
	return err
}

// AsClaimRole calls statements under the role that made the claim, then restores the handler's role for deferred triggers.
// If the claim's role is denied, it calls statements again under the handler's, which may be the one with the privilege.
func (h *Tx) AsClaimRole(ctx context.Context, statements func() error) error {
	claimUser, handlerUser := h.state.sessionUsers()
	handlerRole, err := h.enterClaimRole(ctx, claimUser)
	if err != nil {
		return err
	}
	switch err = statements(); {
	case err == nil:
		_, err = h.Exec(ctx, setRole, handlerUser, handlerRole)
	case denied(err):
		if _, err = h.Exec(ctx, rollbackRole); err == nil {
			err = statements()
		}
	}
	return err
}

// enterClaimRole takes a round trip of its own: pgx prepares a whole batch first, and preparing a statement on the record
// table already needs USAGE on its schema.
func (h *Tx) enterClaimRole(ctx context.Context, user string) (handlerRole string, err error) {
	var b pgx.Batch
	b.Queue(saveRole)
	b.Queue(setRole, user, "")
	results := h.SendBatch(ctx, &b)
	_, err = results.Exec()
	err = cmp.Or(err, results.QueryRow().Scan(&handlerRole, nil, nil), results.Close())
	return handlerRole, err
}

// denied reports whether a privilege was missing, or row security may have hidden a row.
func denied(err error) bool {
	return err != nil && (pgerr.State(err) == pgerr.InsufficientRight || errors.As(err, new(missingRowError)))
}

// setsRole recognizes the usual ways to change the role. A wrong answer only costs time.
func setsRole(sql string) bool {
	return (strings.Contains(sql, "ROLE") || strings.Contains(sql, "role")) &&
		(strings.Contains(sql, "set_config('role'") || sqltext.FirstWord(sql) == "SET")
}

func sessionUser(conn *pgx.Conn) string {
	return conn.PgConn().ParameterStatus("session_authorization")
}

// sessionUsers returns the session user before and after the handler's SET SESSION AUTHORIZATION, or two empty strings.
func (s *state) sessionUsers() (before, after string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy || sessionUser(s.conn) == s.user { // a busy connection may belong to a goroutine of the handler
		return "", ""
	}
	return s.user, sessionUser(s.conn)
}

func (s *state) roleChanged() bool {
	before, after := s.sessionUsers()
	return before != after || s.seen().setRole
}

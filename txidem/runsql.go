package txidem

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/poolwatch"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// RunSQL is [Guard.Process] for programs whose handlers work through database/sql, be it with sqlx, GORM, bun or ent: it
// begins a transaction of db, claims the message in it, hands it to fn and commits, with the same outcomes, attempts and
// answers to a COMMIT of unknown outcome. g is made by New or NewSQL, and only says who processes what; opts are for the
// transaction, nil for the defaults, and in place of [Config.TxOptions].
//
// What database/sql cannot give is the guard around the transaction: that fn must not call Commit or Rollback is found out
// when it has returned, and a statement that ran at the same time as another is the driver's business. A delivery takes five
// round trips with one statement, where Process takes three. Drivers other than pgx report fewer details, so that an error
// may end a delivery which Process would try again. lib/pq does not end with ctx while the server is silent: it waits until
// the connection breaks.
func RunSQL(
	ctx context.Context, db *sql.DB, opts *sql.TxOptions, g *Guard, id string,
	fn func(ctx context.Context, tx *sql.Tx) error, options ...Option,
) (Outcome, error) {
	switch {
	case db == nil:
		return 0, handlertx.Setup("txidem: RunSQL needs a *sql.DB, got nil")
	case fn == nil:
		return 0, handlertx.Setup("txidem: RunSQL needs a handler, got nil")
	case opts != nil && opts.ReadOnly:
		return 0, handlertx.Setup("txidem: RunSQL: the transaction is to be read only, and the claim is a write")
	}
	s := &overSQL{single: single{g: g, message: message{id: id}, db: db}, opts: opts, fn: fn}
	r := run{mode: s}
	return r.observed(ctx, &s.single, options)
}

// overSQL is the mode of one message in a transaction of database/sql.
type overSQL struct {
	single
	opts *sql.TxOptions
	fn   func(ctx context.Context, tx *sql.Tx) error
}

// sqlTx is a transaction whose context ends with that of what is being done, and not with that of the delivery: database/sql
// would roll back and close the connection by itself then. BEGIN, COMMIT and ROLLBACK have no context of their own.
type sqlTx struct {
	*sql.Tx
	on  session
	end context.CancelFunc
}

// within runs one of them, until ctx ends.
func (t *sqlTx) within(ctx context.Context, fn func() error) error {
	stop := context.AfterFunc(ctx, t.end)
	defer stop()
	return fn()
}

func (s *overSQL) begin(ctx context.Context, conn *sql.Conn) (*sqlTx, error) {
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	t := &sqlTx{on: session{sql: conn}, end: end}
	err := t.within(ctx, func() (err error) {
		t.Tx, err = conn.BeginTx(lasting, s.opts)
		return err
	})
	if err != nil {
		end()
		return nil, withContext(ctx, "BEGIN", err)
	}
	return t, nil
}

// rollback reports whether the connection was lost. After the end of the transaction it does nothing.
func (t *sqlTx) rollback() (lost error) {
	ctx, cancel := context.WithTimeout(context.Background(), endLimit)
	defer cancel()
	defer t.end()
	if err := t.within(ctx, t.Rollback); lostSQL(err) {
		return err
	}
	return nil
}

// attempt makes one attempt.
func (s *overSQL) attempt(ctx context.Context, r *run) attemptResult {
	opening := r.opening(ctx)
	claiming, claim := r.event.begin(opening, StepClaim, &r.event.Claim)
	defer claim.unfinished()
	conn, err := s.db.Conn(opening)
	if err != nil {
		err = noConnection(opening, err)
		claim.end(0, err)
		return r.notOpened(opening, err, brokenSQL(err))
	}
	defer conn.Close()                //nolint:errcheck // gives it back
	tx, err := s.begin(opening, conn) // COMMIT has the values of this context too
	if err != nil {
		claim.end(0, err)
		return r.notOpened(opening, session{sql: conn}.discardIfReadOnly(opening, err), brokenSQL(err))
	}
	defer tx.rollback() //nolint:errcheck // for a panic; does nothing after the end
	opened, outcome, err := s.claim(claiming, tx.Tx, r.history())
	claim.end(outcome, err)
	if !opened {
		lost := tx.rollback()
		if err != nil {
			return r.notOpened(opening, tx.on.discardIfReadOnly(opening, err), lost != nil)
		}
		return attemptResult{outcome: outcome}
	}
	if res := r.rolledBack(ctx); res.err != nil {
		return res
	}
	return s.underClaim(ctx, r, tx)
}

// committed keeps the server that commit has read: database/sql hides the warnings of COMMIT.
func (s *overSQL) committed(serverID) {}

// claim claims the message, or marks the transaction of one without an id.
func (s *overSQL) claim(ctx context.Context, tx *sql.Tx, before history) (opened bool, outcome Outcome, err error) {
	bounded, cancel := context.WithTimeout(ctx, s.g.claimTime())
	defer cancel()
	query := sqlRow(tx)
	if !s.hasID {
		err := query(bounded, s.g.sql.Mark, []any{s.g.idle}, scanNothing)
		return err == nil, 0, err
	}
	if err := s.g.detectFormer(ctx, query); err != nil {
		return false, 0, err
	}
	if clearing := s.g.clearing(&s.message, s.g.wait); clearing != nil {
		err = query(bounded, s.g.statements(&s.message).Clear, clearing, func(row scanner) error {
			return row.Scan(new(int64), new(string), new(int64))
		})
	}
	claim, own := s.g.claims(&s.message)
	if err == nil {
		err = query(bounded, claim.One, append([]any{s.id, s.g.consumer, s.g.wait, s.g.idle}, own...), scanNothing)
	}
	if err == nil {
		s.ours = true
		return true, 0, nil
	}
	if !errors.Is(err, pgx.ErrNoRows) {
		return false, 0, s.g.claimError(ctx, bounded.Err() != nil, s.id, err)
	}
	found, err := s.g.lookBy(ctx, &s.message, query)
	if err != nil {
		return false, 0, err
	}
	outcome, err = s.g.verdict(found, &s.message, before)
	return false, outcome, err
}

// underClaim runs the handler and ends the transaction.
func (s *overSQL) underClaim(ctx context.Context, r *run, tx *sqlTx) attemptResult {
	holding := r.hold(ctx)
	r.handlerRan = true
	err := r.event.call(holding, func() error {
		r.g.handlers.Enter(poolwatch.SQL{DB: s.db})
		defer r.g.handlers.Leave()
		return s.fn(holding, tx.Tx)
	})
	if err != nil {
		r.doubtful = true // nobody has watched what it sent, and the mark cannot be asked for any more
		lost := tx.rollback()
		return r.handlerFailed(ctx, tx.on.discardIfReadOnly(ctx, err), handlertx.Use{Lost: lost}, lost != nil)
	}
	return r.commit(ctx, func(ctx context.Context) error {
		err := s.commit(ctx, tx)
		r.doubtful = r.doubtful || errors.Is(err, errConnLost)
		return err
	}, handlertx.Use{})
}

// commit makes sure that it is the claim's transaction which it commits. Its error says that nothing is stored, unless it is
// a *commitUnknownError.
func (s *overSQL) commit(ctx context.Context, tx *sqlTx) error {
	if ctx.Err() != nil {
		return fmt.Errorf("txidem: not committed, the context ended while the handler ran: %w", ctx.Err())
	}
	var mark int
	err := sqlRow(tx.Tx)(ctx, sqlgen.AssertMarkOnServer, nil, func(row scanner) error { return row.Scan(&mark, s.server.dest()) })
	switch {
	case err == nil:
		return afterSQLCommit(ctx, tx.within(ctx, tx.Commit))
	case errors.Is(err, sql.ErrTxDone):
		return handlertx.ErrEnded
	case pgerr.State(err) == pgerr.AbortedTransaction:
		return errHiddenFailure
	case strings.Contains(err.Error(), sqlgen.GuardText):
		return fmt.Errorf("%w: it was ended by a statement of the handler, and what is open now is another one", ErrTxControl)
	case ctx.Err() != nil:
		return fmt.Errorf("txidem: not committed, the context ended before COMMIT: %w", ctx.Err())
	case tx.rollback() != nil:
		return errConnLost
	default:
		return withContext(ctx, "before COMMIT", err)
	}
}

// brokenSQL reports whether an error of BEGIN says that a connection of the pool was broken, so that the next one may do.
// That there is none to be had, or that the driver refuses the options, is another matter.
func brokenSQL(err error) bool {
	var connecting *pgconn.ConnectError
	var network net.Error
	return !errors.As(err, &connecting) && (errors.Is(err, driver.ErrBadConn) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &network) || pgerr.Fatal(err))
}

// lostSQL reports whether an error of ROLLBACK says that the connection is gone.
func lostSQL(err error) bool {
	return err != nil && !errors.Is(err, sql.ErrTxDone) && (pgerr.State(err) == "" || pgerr.Fatal(err))
}

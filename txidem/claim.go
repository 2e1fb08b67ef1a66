package txidem

import (
	"context"
	"database/sql"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/claimprobe"
	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// ClaimTx claims a message in a transaction that you own, such as a unit of work or another library's transaction. The record
// commits or rolls back with it.
//
//   - [Claimed]: the message is new. Do the work in the same transaction and savepoint, and commit.
//   - [Duplicate]: skip the work. The transaction remains usable.
//   - [Unguarded]: the id is empty. Do the work.
//   - An error: roll back, because the transaction may be aborted.
//
// The outcome is never Processed, because nothing is committed yet. On success, lock_timeout is unchanged.
//
// ClaimTx waits up to [Config.InFlightWait] for a concurrent delivery. Under REPEATABLE READ or SERIALIZABLE, that delivery's
// commit causes SQLSTATE 40001: begin a new transaction. To avoid deadlocks, claim several messages in the order of their ids.
//
// Under synchronous replication, commit after a Duplicate too, and ack only if the commit succeeds; see docs/replication.md.
// If the transaction is on a standby, as after a failover, ClaimTx resets the Guard's pool.
func (g *Guard) ClaimTx(ctx context.Context, tx pgx.Tx, id string, opts ...Option) (Outcome, error) {
	if dbconn.IsNil(tx) {
		return 0, errors.New("txidem: ClaimTx needs a transaction, got nil")
	}
	if err := g.ready(); err != nil {
		return 0, err
	}
	outcome, err := g.join(ctx, dbconn.Pgx(tx), id, opts)
	g.table.Pool.ResetIfOnStandby(tx, err)
	return outcome, err
}

// SQLTx is a database/sql transaction. *sql.Tx implements it, and so do the transactions of sqlx, of ent's SQL driver, and of
// ent's client with the sql/execquery feature. For bun, pass tx.Tx, because bun's own methods take ? placeholders. For GORM,
// pass tx.Statement.ConnPool.(txidem.SQLTx). Commit is required only so that a *sql.DB cannot be passed by mistake.
type SQLTx interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	Commit() error
}

// ClaimSQL is [Guard.ClaimTx] for a database/sql transaction, with any PostgreSQL driver that takes $1 placeholders. It does
// not call Commit.
func (g *Guard) ClaimSQL(ctx context.Context, tx SQLTx, id string, opts ...Option) (Outcome, error) {
	if dbconn.IsNil(tx) {
		return 0, errors.New("txidem: ClaimSQL needs a transaction, got nil")
	}
	if err := g.ready(); err != nil {
		return 0, err
	}
	return g.join(ctx, dbconn.SQL(tx), id, opts)
}

// join claims a message in the caller's transaction, and reports that to the observer and the tracer.
func (g *Guard) join(ctx context.Context, tx dbconn.Querier, id string, opts []Option) (Outcome, error) {
	o := collect(opts)
	mon := newMonitor(&g.cfg, id, o)
	outcome, err := mon.observe(ctx, func(ctx context.Context) (Outcome, error) {
		return mon.trace(ctx, StepClaim, func(ctx context.Context) (outcome Outcome, err error) {
			m, err := g.admit(ctx, id, o)
			if err == nil {
				outcome, err = m.join(ctx, tx)
			}
			mon.TooOld = m.AnyAge
			if err != nil {
				return 0, fault.BeforeHandler(err, false)
			}
			return outcome, nil
		})
	})
	if outcome == Claimed {
		outcome = claimprobe.Outcome(ctx, outcome) // differs only under txidemtest.Break
	}
	return outcome, err
}

// join retries only what leaves the caller's transaction usable.
func (m *message) join(ctx context.Context, tx dbconn.Querier) (Outcome, error) {
	if !m.Guarded() {
		return Unguarded, nil
	}
	if err := m.g.table.DetectFormer(ctx, tx); err != nil {
		return 0, err
	}
	for {
		outcome, err := m.claim(ctx, tx, record.Joined, history{})
		if outcome == Duplicate {
			return outcome, m.g.standbys.AwaitJoined(ctx, m.Server, tx)
		}
		if !errors.Is(err, fault.ErrClaimAgain) {
			return outcome, m.FinalError(err)
		}
	}
}

// claim sends one claim through any driver, and returns Claimed or the verdict on the existing record.
func (m *message) claim(ctx context.Context, q dbconn.Querier, form record.Form, before history) (Outcome, error) {
	claimed, err := m.g.table.Claim(ctx, q, &m.Message, form)
	if err != nil {
		return 0, m.claimError(ctx, err)
	}
	if claimed {
		return Claimed, nil
	}
	found, err := m.g.table.Lookup(ctx, q, &m.Message)
	if err != nil {
		return 0, err
	}
	return m.verdict(found, before)
}

func (m *message) claimError(ctx context.Context, err error) error {
	if !m.Guarded() {
		return fault.Wrap(ctx, "BEGIN", err)
	}
	return m.g.claimError(ctx, m.ID, err)
}

// claimError translates the error of a claim. id is empty for a batch.
func (g *Guard) claimError(ctx context.Context, id string, err error) error {
	switch {
	case errors.Is(err, dbconn.ErrNoResponse):
		return g.inFlight(id, fault.ErrOutage,
			"no response to the claim: the table is locked, the server is unavailable, or several deliveries held the id in turn")
	case pgerr.WaitEnded(err) && ctx.Err() == nil:
		return g.waitError(id, err)
	case pgerr.HasText(err, sqlgen.SweptText):
		return g.inFlight(id, fault.ErrContended, "its record was removed during the claim") // one message, not its whole batch
	default:
		return g.table.Explain(ctx, "claim", err)
	}
}

const inProgress = "another delivery of this message is in progress"

// waitError explains a wait for a lock that the server ended.
func (g *Guard) waitError(id string, err error) error {
	onTable := pgerr.OnTable(err) && !g.table.Layout.Sharded // Citus does not report which kind of lock it was
	switch canceled := pgerr.State(err) == pgerr.QueryCanceled; {
	case onTable && canceled:
		return g.inFlight(id, fault.ErrOutage, "the claim was canceled, possibly by a short statement_timeout")
	case onTable:
		return g.inFlight(id, fault.ErrOutage, "the table is locked, possibly by a migration")
	case canceled:
		return g.inFlight(id, fault.ErrContended, inProgress+", and statement_timeout or a cancel request ended the wait")
	default:
		return g.inFlight(id, fault.ErrContended, inProgress)
	}
}

package txidem

import (
	"context"
	"database/sql"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/claimprobe"
)

// ClaimTx claims the message id in a transaction that the caller owns: a unit of work, the transaction of a River worker,
// or one of another library. The record is committed or rolled back with everything else in it.
//
// With Claimed the message is new: do its work in the same transaction and commit. With Duplicate it was processed before:
// skip the work; the transaction is as usable as before. With Unguarded the id is empty: do the work. After an error the
// caller must roll back: the transaction may be aborted. Claim and work belong in the same savepoint, if there is one.
// The outcome is never Processed, because nothing is committed yet.
//
// lock_timeout is as before when ClaimTx returns a nil error. A wait for a copy in flight is bounded by
// [Config.InFlightWait]; under REPEATABLE READ and SERIALIZABLE a copy in flight is an error with SQLSTATE 40001 instead:
// begin a new transaction. Claim several messages in one transaction in the order of their ids: two transactions that claim
// two ids in opposite order deadlock, and the server fails one of them.
//
// Under synchronous replication, commit after a Duplicate too, and ack only if the commit succeeds; see docs/replication.md.
// If the transaction is on a standby, as after a failover, ClaimTx resets the Guard's pool.
//
// ClaimTx is safe for concurrent use, with a transaction for each caller.
func (g *Guard) ClaimTx(ctx context.Context, tx pgx.Tx, id string, opts ...Option) (Outcome, error) {
	if isNil(tx) {
		return 0, errors.New("txidem: ClaimTx needs a transaction, got nil")
	}
	outcome, err := g.join(ctx, id, opts, pgxRow(tx))
	g.resetIfOnStandby(tx, err)
	return outcome, err
}

// SQLTx is what ClaimSQL needs of a transaction. *sql.Tx has it, and so have the transactions of sqlx, of ent's SQL driver
// and of ent's generated client with the feature sql/execquery. With bun it is the *sql.Tx inside (tx.Tx), since bun's own
// methods take ? placeholders; with GORM it is tx.Statement.ConnPool.(txidem.SQLTx). *sql.DB has no Commit and does not
// fit, since a claim outside a transaction would be worthless.
type SQLTx interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	Commit() error
}

// ClaimSQL is [Guard.ClaimTx] for a transaction of database/sql, with any PostgreSQL driver that takes $1 placeholders.
// It does not call Commit.
func (g *Guard) ClaimSQL(ctx context.Context, tx SQLTx, id string, opts ...Option) (Outcome, error) {
	if isNil(tx) {
		return 0, errors.New("txidem: ClaimSQL needs a transaction, got nil")
	}
	return g.join(ctx, id, opts, sqlRow(tx))
}

// join claims in a transaction of somebody else, and tells the observer.
func (g *Guard) join(ctx context.Context, id string, opts []Option, query queryRow) (Outcome, error) {
	if err := g.ready(); err != nil {
		return 0, err
	}
	e := g.delivery(id)
	o := collect(g.cfg.Observer, opts)
	outcome, err := o.observer.observe(ctx, &e.DeliveryEvent, func() (Outcome, error) {
		m := message{id: id}
		claiming, claim := e.begin(ctx, StepClaim, &e.Claim)
		defer claim.unfinished()
		outcome, err := g.joinUnobserved(claiming, &m, &o, query)
		if err != nil {
			err = beforeHandler(err, false)
		}
		claim.end(outcome, err)
		e.TooOld = m.late
		return outcomeOf(outcome, err)
	})
	if outcome == Claimed {
		outcome = claimprobe.Outcome(ctx, outcome) // differs only under txidemtest.Break
	}
	return outcome, err
}

func (g *Guard) joinUnobserved(ctx context.Context, m *message, o *options, query queryRow) (Outcome, error) {
	guarded, err := g.admit(ctx, m.id)
	if err != nil {
		return 0, err
	}
	if err := o.misfit(false, 1); err != nil {
		return 0, err
	}
	if err := g.describe(m, &o.facts, 0); err != nil {
		return 0, err
	}
	if !guarded {
		return Unguarded, nil
	}
	if err := g.detectFormer(ctx, query); err != nil {
		return 0, err
	}
	for {
		outcome, err := g.claimOnce(ctx, m, query)
		if outcome == Duplicate {
			return outcome, g.awaitJoined(ctx, m.server, query)
		}
		if !errors.Is(err, errClaimAgain) {
			return outcome, lasting(m, err)
		}
	}
}

// claimOnce claims in a transaction that is open, or in that of a single statement, and looks what is there when the claim
// is not ours.
func (g *Guard) claimOnce(ctx context.Context, m *message, query queryRow) (Outcome, error) {
	claimed, err := g.claimBy(ctx, m, query)
	if err != nil {
		return 0, err
	}
	if claimed {
		return Claimed, nil
	}
	found, err := g.lookBy(ctx, m, query)
	if err != nil {
		return 0, err
	}
	return g.verdict(found, m, history{})
}

// claimBy sends the claim.
func (g *Guard) claimBy(ctx context.Context, m *message, query queryRow) (bool, error) {
	bounded, cancel := context.WithTimeout(ctx, g.claimTime())
	defer cancel()
	var n int64
	var restored string
	scan := func(row scanner) error { return row.Scan(&n, &restored, m.server.dest()) }
	claim, own := g.claims(m)
	var err error
	if clearing := g.clearing(m, g.wait); clearing != nil {
		err = query(bounded, g.statements(m).Clear, clearing, scan)
	}
	if err == nil {
		err = query(bounded, claim.Joined, append([]any{m.id, g.consumer, g.wait}, own...), scan)
	}
	if err != nil {
		return false, g.claimError(ctx, bounded.Err() != nil, m.id, err)
	}
	m.ours = m.ours || n == 1
	return n == 1, nil
}

// lookBy looks at the record.
func (g *Guard) lookBy(ctx context.Context, m *message, query queryRow) (record, error) {
	look, own := g.looks(m)
	return g.readRecord(ctx, m, query, look.One, own)
}

// lookOutside is lookBy outside a transaction. It notes whether replication is synchronous, also when there is no record: a
// timed lookup always returns a row, and a NULL time always fits.
func (g *Guard) lookOutside(ctx context.Context, m *message, s session) (record, error) {
	look, own := g.looks(m)
	if len(own) == 0 {
		look, own = &g.statements(m).LookTimed, []any{nil}
	}
	found, err := g.readRecord(ctx, m, s.query, look.Quick, own)
	if err == nil {
		g.synchronous.Store(found.server != 0)
	}
	return found, err
}

func (g *Guard) readRecord(ctx context.Context, m *message, query queryRow, sql string, own []any) (record, error) {
	var found record
	err := query(ctx, sql, append([]any{m.id, g.consumer}, own...), func(row scanner) error {
		var err error
		found, err = scanRecord(row)
		return err
	})
	if err != nil {
		return record{}, g.explain(ctx, lookingAtRecord, err)
	}
	return found, nil
}

// glance is lookBy in a session of its own, in which nothing else bounds the wait for a lock on the table.
func (g *Guard) glance(ctx context.Context, m *message, s session) (record, error) {
	bounded, cancel := context.WithTimeout(ctx, g.claimTime())
	defer cancel()
	found, err := g.lookOutside(bounded, m, s)
	for err == nil && g.needsHorizon(found, m) {
		found, err = g.lookOutside(bounded, m, s)
	}
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		err = g.stalled(m.id, "no answer to the look at its record: the table is locked, or the server is unavailable")
	}
	return found, err
}

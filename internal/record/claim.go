package record

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// A claim inserts a message's record. When two deliveries insert the same key, the unique index admits one and blocks the other
// until the first transaction ends. If that commits, the second inserts nothing. If it rolls back or loses its connection, the
// second inserts the record and runs the handler.
//
// The functions in this file return the driver's error unchanged, or dbconn.ErrNoResponse.

// Form is the form of a claim; see sqlgen.Claims.
type Form int

// The forms of a claim.
const (
	Owned     Form = iota // in a transaction that txidem began
	Pipelined             // the same, and it fails if it inserts nothing
	Joined                // in any other transaction
	batched
)

// claim builds the claim of a message, in every form.
func (t *Table) claim(m *Message, form Form, shared sharedArgs) statement {
	m.claims++
	all := t.Statements(m)
	claims := &all.Claim
	if m.Timed() {
		claims = &all.ClaimTimed
	}
	switch form {
	case Joined:
		return t.byMessage(claims.Joined, m, shared.withoutIdle())
	case Pipelined:
		return t.byMessage(claims.Pipeline, m, shared)
	case batched:
		return t.byMessage(claims.Many, m, shared)
	default:
		return t.byMessage(claims.One, m, shared)
	}
}

// queueClear queues the deletion of the message's stale record, if it has one. It precedes the claim in the same transaction.
func (t *Table) queueClear(b *pgx.Batch, m *Message, shared sharedArgs) {
	if m.Stale.IsZero() {
		return
	}
	s := t.byKey(t.Statements(m).Clear, m, shared.withoutIdle())
	args := append(s.args(), m.Stale)
	if t.Former != "" {
		args = append(args, m.Replayed)
	}
	b.Queue(s.sql, args...)
}

// QueueClaim queues the statements that claim a message. For an unguarded message, it only marks the transaction.
func (t *Table) QueueClaim(b *pgx.Batch, m *Message, form Form) {
	if !m.Guarded() {
		b.Queue(t.Statements(m).Mark, t.IdleTimeout)
		return
	}
	t.queueClear(b, m, t.shared)
	s := t.claim(m, form, t.shared)
	b.Queue(s.sql, s.args()...)
}

// ReadClaim reads the first n results of a batch, the last of which is from QueueClaim, and reports whether the claim succeeded.
func ReadClaim(tx *dbconn.Tx, results pgx.BatchResults, n int) (claimed bool, err error) {
	var tag pgconn.CommandTag
	for range n {
		if tag, err = results.Exec(); err != nil {
			return false, err
		}
	}
	if tag.RowsAffected() > 1 { // a second row means synchronous replication
		tx.Server = sqlgen.AnyServer
	}
	return tag.RowsAffected() > 0, nil
}

// Begin sends BEGIN and the claim in one round trip, and reports whether the claim succeeded. The caller must end tx, unless
// there is an error.
func (t *Table) Begin(ctx context.Context, tx *dbconn.Tx, opts pgx.TxOptions, m *Message) (claimed bool, err error) {
	b := &pgx.Batch{QueuedQueries: make([]*pgx.QueuedQuery, 0, 3)}
	b.BeginTx(opts)
	t.QueueClaim(b, m, Owned)
	send := func() (err error) {
		results := tx.Begin(ctx, b)
		claimed, err = ReadClaim(tx, results, b.Len())
		return cmp.Or(err, results.Close())
	}
	if m.Guarded() {
		err = tx.WithDeadline(ctx, t.ClaimTimeout(), send)
	} else {
		err = send()
	}
	if err != nil {
		return false, abort(ctx, tx, err)
	}
	m.Claimed = m.Claimed || claimed
	return claimed, nil
}

func abort(ctx context.Context, tx *dbconn.Tx, err error) error {
	defer tx.Rollback(ctx)
	return dbconn.ExplainReadOnly(tx.Conn.Conn(), err)
}

// Claim claims a message through any driver, one statement at a time. The form is Owned or Joined. Joined calls only
// QueryRow, since a caller's wrapper of pgx.Tx may implement no more.
func (t *Table) Claim(ctx context.Context, q dbconn.Querier, m *Message, form Form) (claimed bool, err error) {
	b := &pgx.Batch{}
	t.QueueClaim(b, m, form)
	claim := b.QueuedQueries[b.Len()-1]
	err = dbconn.WithTimeout(ctx, t.ClaimTimeout(), func(ctx context.Context) (err error) {
		for _, before := range b.QueuedQueries[:b.Len()-1] {
			if err := q.Row(ctx, before.SQL, before.Arguments...).Scan(new(int64), new(string), new(int64)); err != nil {
				return err
			}
		}
		if form == Owned {
			claimed, err = q.Exists(ctx, claim.SQL, claim.Arguments...)
			return err
		}
		var inserted int64
		err = q.Row(ctx, claim.SQL, claim.Arguments...).Scan(&inserted, new(string), &m.Server)
		claimed = err == nil && inserted == 1
		return err
	})
	m.Claimed = m.Claimed || claimed
	return claimed, err
}

package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// opLookup names the operation in errors.
const opLookup = "read the record"

// Record is the result of a lookup. The zero value means that there is no record.
type Record struct {
	State    int       // sqlgen.RecordNone or one of the following constants
	Expired  time.Time // the processed_at of an expired record, or the end of an expired lease; otherwise zero
	Clock    int       // the server's verdict on the message's time: sqlgen.TimeFits or one of the following constants
	Mismatch bool      // the record has a different fingerprint
	Server   dbconn.ServerID
}

// lookupRow receives a row of any lookup.
type lookupRow struct {
	Record
	id      string // only in a lookup of several messages
	expired pgtype.Int8
}

// columns returns the destinations for Scan.
func (r *lookupRow) columns() []any {
	return []any{&r.id, &r.State, &r.expired, &r.Clock, &r.Mismatch, &r.Server}
}

func (r *lookupRow) record() Record {
	found := r.Record
	if r.expired.Valid {
		found.Expired = FromMicros(r.expired.Int64)
	}
	return found
}

// scan reads the result of a lookup of one message.
func scan(row dbconn.Row) (Record, error) {
	var r lookupRow
	if err := row.Scan(r.columns()[1:]...); !errors.Is(err, pgx.ErrNoRows) {
		return r.record(), err
	}
	return Record{}, nil
}

// ByID holds the result of a lookup of several messages.
type ByID map[string]Record

// Scanner returns a function that adds a row. If a message has two, the one with its record wins.
func (all ByID) Scanner() func(dbconn.Row) error {
	var r lookupRow
	columns := r.columns()
	return func(row dbconn.Row) error {
		err := row.Scan(columns...)
		if err == nil && (r.State != sqlgen.RecordNone || all[r.id].State == sqlgen.RecordNone) {
			all[r.id] = r.record()
		}
		return err
	}
}

// lookups chooses the lookup for a message.
func (t *Table) lookups(m *Message) *sqlgen.Lookups {
	switch all := t.Statements(m); {
	case !m.Timed():
		return &all.Look
	case m.claims == 1:
		return &all.LookTimed // enough for a duplicate; any other message is claimed again
	default:
		return &all.LookSwept
	}
}

// Lookup reads the record that a claim has conflicted with.
func (t *Table) Lookup(ctx context.Context, q dbconn.Querier, m *Message) (Record, error) {
	s := t.byMessage(t.lookups(m).One, m, t.shared.consumer())
	found, err := scan(q.Row(ctx, s.sql, s.args()...))
	return found, t.Explain(ctx, opLookup, err)
}

// Peek reads a record without a claim. Record.Server is set even if there is no record. If the table stays locked, the error
// is dbconn.ErrNoResponse.
func (t *Table) Peek(ctx context.Context, q dbconn.Querier, m *Message) (found Record, err error) {
	err = dbconn.WithTimeout(ctx, t.ClaimTimeout(), func(ctx context.Context) (err error) {
		for {
			s := t.byMessage(t.lookups(m).Quick, m, t.shared.consumer())
			args := s.args()
			if s.time == nil { // a timed lookup always returns a row, and accepts a NULL time
				s.sql, args = t.Statements(m).LookTimed.Quick, append(args, nil)
			}
			if found, err = scan(q.Row(ctx, s.sql, args...)); err != nil || !t.NeedsHorizon(found, m) {
				return t.Explain(ctx, opLookup, err)
			}
		}
	})
	return found, err
}

// LookupAndRollback is Lookup and ROLLBACK in one round trip. It can return fault.ErrClaimAgain.
func (t *Table) LookupAndRollback(ctx context.Context, tx *dbconn.Tx, m *Message) (Record, error) {
	lookups := t.lookups(m)
	s := t.byMessage(lookups.One, m, t.shared.consumer())
	if m.claims == 1 {
		s.sql = lookups.Quick
	}
	b := &pgx.Batch{}
	b.Queue(s.sql, s.args()...)
	b.Queue(sqlgen.Rollback)
	results := tx.Conn.SendBatch(ctx, b)
	found, err := scan(results.QueryRow())
	if err := cmp.Or(err, results.Close()); err != nil {
		tx.Rollback(ctx)
		return Record{}, t.Explain(ctx, opLookup, err)
	}
	if found.State == sqlgen.RecordOurs && s.sql != lookups.One {
		return Record{}, fault.ErrClaimAgain // the next lookup is exact
	}
	return found, nil
}

// RollbackAndLookup ends a transaction that a Pipelined claim has aborted, and reads the record, in one round trip. It bypasses
// pgx's statement cache, because nothing can be prepared before the rollback.
func (t *Table) RollbackAndLookup(ctx context.Context, tx *dbconn.Tx, m *Message) (found Record, err error) {
	tx.MarkEnded()
	conn, b := tx.Conn.Conn(), &pgconn.Batch{}
	if conn.PgConn().TxStatus() != handlertx.StatusIdle {
		b.ExecParams(sqlgen.Rollback, nil, nil, nil, nil)
	}
	s := t.byMessage(t.lookups(m).Quick, m, t.shared.consumer())
	b.ExecParams(s.sql, textParams(s.args()), nil, nil, nil)
	results := conn.PgConn().ExecBatch(ctx, b)
	for results.NextResult() {
		rows := pgx.RowsFromResultReader(conn.TypeMap(), results.ResultReader())
		for rows.Next() {
			found, err = scan(rows)
		}
		err = cmp.Or(err, rows.Err())
	}
	return found, t.Explain(ctx, opLookup, cmp.Or(err, results.Close()))
}

func textParams(args []any) [][]byte {
	params := make([][]byte, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case string:
			params[i] = []byte(arg)
		case time.Time:
			params[i] = []byte(arg.Format(time.RFC3339Nano))
		case []byte:
			params[i] = fmt.Appendf(nil, `\x%x`, arg)
		}
	}
	return params
}

// MarkStale makes the next claim replace the message's record, if it was processed.
func (t *Table) MarkStale(ctx context.Context, q dbconn.Querier, m *Message) error {
	ctx, cancel := context.WithTimeout(ctx, t.ClaimTimeout())
	defer cancel()
	var processed int64
	switch err := q.Row(ctx, t.Statements(m).Processed, t.KeyArgs(m)...).Scan(&processed); {
	case err == nil:
		m.Stale = FromMicros(processed)
	case !errors.Is(err, pgx.ErrNoRows):
		return t.Explain(ctx, opLookup, err)
	}
	return nil
}

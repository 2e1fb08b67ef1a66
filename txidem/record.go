package txidem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// message is what is to be claimed, and what is known of it.
type message struct {
	id       string
	made     time.Time // by its producer; zero where that is not known
	print    []byte    // the fingerprint of what is in it; nil where there is none
	stale    time.Time // the time of a record that is to give way to the claim; zero: there is none
	ours     bool      // a claim of this delivery was answered, and had made the record
	late     bool      // it is too old, and runs all the same
	aged     bool      // the server has found it old enough to need the horizon
	leased   bool      // it is claimed for a lease
	replayed bool      // it runs whether or not it was processed
	claims   int       // how many have been sent
	missed   int       // claims that made no record, and found none
	server   serverID  // where its record was last written or read
	own      [2]any    // room for what claims returns
}

// claims returns the statements that claim the message, and the parameters of their own.
func (g *Guard) claims(m *message) (*sqlgen.Claims, []any) {
	m.claims++
	sql := g.statements(m)
	claim, own := &sql.Claim, m.own[:0]
	if m.timed() {
		claim = &sql.ClaimTimed
	}
	if g.partitioned() || m.timed() {
		own = append(own, m.made)
	}
	if m.print != nil {
		own = append(own, m.print)
	}
	return claim, own
}

// clearing returns the arguments of the statement that makes room for the claim, which goes before it in the same
// transaction, and waits as long for a copy in flight. There are none when there is nothing to be cleared.
func (g *Guard) clearing(m *message, wait any) []any {
	if m.stale.IsZero() {
		return nil
	}
	args := []any{m.id, g.consumer, wait}
	if g.partitioned() {
		args = append(args, m.made)
	}
	args = append(args, m.stale)
	if g.cfg.Former != "" {
		args = append(args, m.replayed)
	}
	return args
}

// timed reports whether the time of the message is to be compared with the server's clock. Once a claim was ours it was in
// time.
func (m *message) timed() bool { return !m.made.IsZero() && !m.late && !m.ours && !m.replayed }

// looks returns the statements that look at the record of the message, and the parameters of their own.
func (g *Guard) looks(m *message) (*sqlgen.Looks, []any) {
	sql := g.statements(m)
	look, own := &sql.Look, m.own[:0]
	switch {
	case !m.timed():
	case m.claims == 1:
		look = &sql.LookTimed // enough for a duplicate; any other message is claimed again
	default:
		look = &sql.LookSwept
	}
	if g.partitioned() || m.timed() {
		own = append(own, m.made)
	}
	if m.print != nil {
		own = append(own, m.print)
	}
	return look, own
}

// key are the arguments that find the record of the message.
func (g *Guard) key(m *message) []any {
	if g.partitioned() {
		return []any{m.id, g.consumer, m.made}
	}
	return []any{m.id, g.consumer}
}

// record is what was found under the key of a message.
type record struct {
	state   int       // sqlgen.RecordNone and following
	expired time.Time // when the message was processed, if that is longer ago than the retention, or its lease ended; or zero
	clock   int       // what the server's clock says of the message's time: sqlgen.TimeFits and following
	other   bool      // it was made for a message with another fingerprint
	server  serverID  // where it was read
}

// scanner is the one method that a row of pgx and one of database/sql share.
type scanner interface{ Scan(dest ...any) error }

// into returns a function that scans a row into dest.
func into(dest ...any) func(scanner) error {
	return func(row scanner) error { return row.Scan(dest...) }
}

// scanNothing reads a row of two texts that nobody needs.
func scanNothing(row scanner) error { return row.Scan(new(string), new(string)) }

// scanRecord reads a row of a look. first is where the columns before those of a record go. Without a row there is none.
func scanRecord(row scanner, first ...any) (r record, err error) {
	var expired *int64
	err = row.Scan(append(first, &r.state, &expired, &r.clock, &r.other, r.server.dest())...)
	if errors.Is(err, pgx.ErrNoRows) {
		return record{}, nil
	}
	if expired != nil {
		r.expired = fromMicros(*expired)
	}
	return r, err
}

// fromMicros reads a time as the statements return it.
func fromMicros(n int64) time.Time { return time.UnixMicro(n).UTC() }

// history is what the earlier attempts of a delivery can have left behind. The zero value is nothing: no handler ran, or all
// of its work was rolled back.
type history struct {
	commitSent bool // COMMIT was sent and its outcome is unknown
	doubtful   bool // the handler may have committed by itself: a record proves too little
}

// errOvertaken: a record appeared between two attempts of one delivery, whose handler may have committed half its work by a
// hidden COMMIT. Or a copy of the message was processed meanwhile. What an attempt may have left is not acked as a
// duplicate; the redelivery is one in both cases.
var errOvertaken = errors.New("txidem: the message was recorded as processed while its handler was to run again, " +
	"by a copy of it or by a COMMIT of the handler's own: have it redelivered")

// maxMissed is how often a record may vanish between a claim and the look at it. Each time a copy of the message was
// processed, or forgotten, in that moment.
const maxMissed = 3

// errClaimAgain: the claim made no record, for a reason that the next one does not meet: the record has expired, or is gone
// by now.
var errClaimAgain = errors.New("txidem: the record changed while it was being claimed")

// verdict turns what a claim without a row has found into its result. Whether a claimed-before message is a duplicate is
// decided here and nowhere else. With errClaimAgain it has noted in m how to claim. An outcome may be reported only
// after awaitReplication for m.server.
func (g *Guard) verdict(found record, m *message, before history) (Outcome, error) {
	cleared := m.stale // before the claim that made no record
	m.stale, m.server = time.Time{}, found.server
	switch {
	case g.needsHorizon(found, m):
		return 0, errClaimAgain
	case found.state == sqlgen.RecordHeld && !found.expired.IsZero():
		return 0, g.takeOver(found, m, cleared, before)
	case found.state == sqlgen.RecordHeld:
		return 0, &InFlightError{ID: m.id, Consumer: g.cfg.Consumer, Cause: "somebody holds it, and has not processed it"}
	case found.state == sqlgen.RecordOurs:
		return 0, g.recordedByUs(m)
	case found.state == sqlgen.RecordNone:
		return 0, g.unrecorded(found, m, before)
	case !found.expired.IsZero() && !m.ours:
		return g.expired(found, m, cleared)
	case found.other:
		return 0, g.keyed(ErrFingerprintMismatch, m.id)
	case before.doubtful:
		return 0, g.keyed(errOvertaken, m.id)
	case before.commitSent:
		return Processed, nil
	default:
		return Duplicate, nil
	}
}

// recordedByUs: the transaction has claimed the message before. Or, while a table is replaced, this claim has made a record
// in the former table, met one in the new table, and that one was forgotten before the look.
func (g *Guard) recordedByUs(m *message) error {
	if m.missed++; g.cfg.Former == "" || m.missed > maxMissed {
		return g.keyed(ErrAlreadyClaimed, m.id)
	}
	return errClaimAgain
}

// unrecorded says why there is no record: the message is outside the retention, or the record that the claim has met was
// removed by a sweep or by Forget. When that happens again and again, something else keeps records out.
func (g *Guard) unrecorded(found record, m *message, before history) error {
	if m.timed() && found.clock != sqlgen.TimeFits && before.commitSent {
		return g.keyed(ErrCommitUnknown, m.id) // a claim that the clock refuses does not wait for the transaction in question
	}
	if err := g.outOfTime(found, m); err != nil {
		return err
	}
	if m.missed++; m.missed > maxMissed {
		return g.keyed(ErrNoRecord, m.id)
	}
	return errClaimAgain
}

// outOfTime refuses a message whose time is outside the retention or behind the horizon. Where it may run all the same, it
// goes on as one whose time is not known.
func (g *Guard) outOfTime(found record, m *message) error {
	switch {
	case m.late, m.replayed:
		return nil
	case found.clock == sqlgen.TimeFromFuture:
		return g.keyed(ErrFromFuture, m.id)
	case found.clock == sqlgen.TimeTooOld && !g.cfg.RunTooOld:
		return g.keyed(ErrTooOld, m.id)
	case found.clock == sqlgen.TimeSwept && !g.cfg.RunTooOld:
		return g.keyed(errSwept, m.id)
	default:
		m.late = found.clock == sqlgen.TimeTooOld || found.clock == sqlgen.TimeSwept
		return nil
	}
}

// expired decides about a message whose record had expired before this delivery, which cannot have made it. Where the
// message's own time is known and is within the retention, it was processed within it too, by a clock that was a little
// ahead: it is a duplicate, unless it was made after the record, for another message of this id.
func (g *Guard) expired(found record, m *message, cleared time.Time) (Outcome, error) {
	retained := g.cfg.Retention > 0 && m.timed() && (found.clock == sqlgen.TimeFits || found.clock == sqlgen.TimeSwept)
	switch {
	case !retained || m.made.After(found.expired.Add(sqlgen.FutureTolerance)):
		if err := g.outOfTime(found, m); err != nil {
			return 0, err
		}
		return 0, g.giveWay(found, m, cleared)
	case found.other:
		return 0, g.keyed(ErrFingerprintMismatch, m.id)
	default:
		return Duplicate, nil
	}
}

// takeOver decides about a message whose lease has ended. If no claim accepts its time, the lease counts as no record.
func (g *Guard) takeOver(found record, m *message, cleared time.Time, before history) error {
	if m.timed() && found.clock != sqlgen.TimeFits {
		return g.unrecorded(found, m, before)
	}
	return g.giveWay(found, m, cleared)
}

// giveWay has the next claim clear the record first, in its own transaction. One that is still there after that is kept by
// something else.
func (g *Guard) giveWay(found record, m *message, cleared time.Time) error {
	if found.expired.Equal(cleared) {
		return g.keyed(ErrNoRecord, m.id)
	}
	m.stale = found.expired
	return errClaimAgain
}

// lookingAtRecord says in an error what was being done.
const lookingAtRecord = "look at the record"

// lookAndRollback finds out why a claim inserted nothing and ends the transaction, in one round trip.
func (g *Guard) lookAndRollback(ctx context.Context, t *transaction, m *message) (record, error) {
	b := newBatch()
	look, own := g.looks(m)
	sql := look.One
	if m.claims == 1 {
		sql = look.Quick
	}
	b.Queue(sql, append([]any{m.id, g.consumer}, own...)...)
	b.Queue(sqlgen.Rollback)
	br := t.conn.SendBatch(ctx, b)
	found, err := scanRecord(br.QueryRow())
	if err := cmp.Or(err, br.Close()); err != nil {
		t.rollback(ctx)
		return record{}, g.explain(ctx, lookingAtRecord, err)
	}
	if found.state == sqlgen.RecordOurs && sql != look.One {
		return record{}, errClaimAgain // for an exact lookup
	}
	return found, nil
}

// rollbackAndLook ends a failed transaction and looks at the record in one round trip. It goes past pgx: a statement
// that pgx has not prepared yet cannot be prepared before the rollback.
func (g *Guard) rollbackAndLook(ctx context.Context, t *transaction, m *message) (record, error) {
	t.over = true
	conn := t.conn.Conn()
	b := &pgconn.Batch{}
	if conn.PgConn().TxStatus() != handlertx.StatusIdle {
		b.ExecParams(sqlgen.Rollback, nil, nil, nil, nil)
	}
	look, own := g.looks(m)
	params := [][]byte{[]byte(m.id), []byte(g.cfg.Consumer)}
	for _, v := range own {
		params = append(params, asText(v))
	}
	b.ExecParams(look.Quick, params, nil, nil, nil)
	results := conn.PgConn().ExecBatch(ctx, b)
	var found record
	var err error
	for results.NextResult() {
		rows := pgx.RowsFromResultReader(conn.TypeMap(), results.ResultReader())
		for rows.Next() {
			found, err = scanRecord(rows)
		}
		err = cmp.Or(err, rows.Err())
	}
	if err := cmp.Or(err, results.Close()); err != nil {
		return record{}, g.explain(ctx, lookingAtRecord, err)
	}
	return found, nil
}

// asText writes a parameter of a record's own as the server reads it.
func asText(v any) []byte {
	if t, ok := v.(time.Time); ok {
		return []byte(t.Format(time.RFC3339Nano))
	}
	return fmt.Appendf(nil, `\x%x`, v)
}

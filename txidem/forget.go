package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/maintenance"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Forget deletes a message's record, so that its next delivery runs again. It first waits for a concurrent delivery, whose
// uncommitted record a plain DELETE would miss. It returns [ErrInFlight] and deletes nothing if that takes longer than
// [Config.InFlightWait], or if the message is leased. In the message's own transactional handler, it returns
// [ErrAlreadyClaimed].
func (g *Guard) Forget(ctx context.Context, id string) error {
	_, err := g.forget(ctx, id)
	return err
}

// forget also reports whether the message had a record.
func (g *Guard) forget(ctx context.Context, id string) (removed bool, err error) {
	m, err := g.admit(ctx, id, noOptions)
	if err != nil || !m.Guarded() {
		return false, err
	}
	m.AnyAge = true
	err = g.table.Pool.Do(ctx, func(s dbconn.Session) error {
		return m.underClaim(ctx, s, func(q dbconn.Querier, claimed bool) (err error) {
			removed, err = m.deleteRecord(ctx, q, claimed)
			return err
		})
	})
	if errors.Is(err, ErrNoPartition) {
		return false, nil // so there is no record either
	}
	return removed && err == nil, err
}

// underClaim claims the message, calls fn whether or not the claim inserted a record, and commits. If it did not, lock_timeout
// is still InFlightWait.
func (m *message) underClaim(ctx context.Context, s dbconn.Session, fn func(q dbconn.Querier, claimed bool) error) error {
	if s.PgxConn == nil {
		return s.Write(ctx, dbconn.ReadCommitted, func(q dbconn.Querier) error {
			if err := q.Run(ctx, "SELECT set_config('lock_timeout', $1::text, true)", m.g.table.LockTimeout); err != nil {
				return fault.Wrap(ctx, "set lock_timeout", err)
			}
			claimed, err := m.g.table.Claim(ctx, q, &m.Message, record.Joined)
			if err != nil {
				return m.claimError(ctx, err)
			}
			return fn(q, claimed)
		})
	}
	tx := &dbconn.Tx{Conn: s.PgxConn} // pgx can send BEGIN with the claim
	claimed, err := m.g.table.Begin(ctx, tx, dbconn.ReadCommitted, &m.Message)
	if err != nil {
		return m.claimError(ctx, err)
	}
	defer tx.Rollback(ctx)
	if err := fn(s.Querier, claimed); err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// deleteRecord deletes either the record that the claim inserted or the existing one, and reports whether it was the latter.
func (m *message) deleteRecord(ctx context.Context, q dbconn.Querier, claimed bool) (existed bool, err error) {
	t := m.g.table
	query, args := t.Statements(&m.Message).Delete, t.KeyArgs(&m.Message)
	deleted, err := q.Exists(ctx, query, args...)
	var copied bool
	if err == nil && t.Former != "" {
		copied, err = q.Exists(ctx, query, args...) // Move may have copied the record while the first DELETE waited for it
	}
	switch {
	case pgerr.WaitEnded(err) && ctx.Err() == nil:
		return false, m.g.inFlight(m.ID, nil, "its record is being removed")
	case err != nil:
		return false, t.Explain(ctx, "delete the record", err)
	case claimed || deleted || copied:
		return !claimed, nil
	}
	found, err := t.Lookup(ctx, q, &m.Message)
	if err == nil && found.State != sqlgen.RecordNone {
		_, err = m.verdict(found, history{})
	}
	return false, err
}

// ForgetMany is [Guard.Forget] for a list of messages. It returns the number of records removed, even with an error.
//
// It removes up to 4,000 records per transaction, in no particular order, and a delivery waits for one such batch at most.
// Messages that are still in flight after [Config.InFlightWait], or leased, are skipped: the returned error then joins one
// [*InFlightError] for each. Any other error, or the end of ctx, stops the call, and committed batches stay removed. If an
// id is invalid, only the ids before it are forgotten. For progress and the outcome of each id, use [Guard.ForgetEach].
func (g *Guard) ForgetMany(ctx context.Context, ids []string) (removed int64, err error) {
	var inFlight []error
	err = g.ForgetEach(ctx, ids, ForgetOptions{}, func(r ForgetResult) {
		if r.Removed {
			removed++
		}
		if r.InFlight != nil {
			inFlight = append(inFlight, r.InFlight)
		}
	})
	return removed, errors.Join(append(inFlight, err)...)
}

// ForgetOptions configure [Guard.ForgetEach].
type ForgetOptions struct {
	// DryRun reports what would be removed, and only reads. It sees leases, but not uncommitted claims. Default false.
	DryRun bool
}

// ForgetResult is the outcome of [Guard.ForgetEach] for one id.
type ForgetResult struct {
	Index    int   // position in the list of ids
	Removed  bool  // the record was removed; false if there was none, and for the repetitions of an id
	InFlight error // an [*InFlightError] if the message was skipped, otherwise nil
}

// ForgetEach is [Guard.ForgetMany] with a result for each id. It calls report on the caller's goroutine, not necessarily
// in the order of ids. Except with DryRun, a removal is reported after it has committed. A message in flight is reported
// there and does not make the call fail.
func (g *Guard) ForgetEach(ctx context.Context, ids []string, o ForgetOptions, report func(ForgetResult)) error {
	if err := g.ready(); err != nil {
		return err
	}
	if report == nil {
		return handlertx.Setup("txidem: ForgetEach needs a report function: use ForgetMany if you need no results")
	}
	var invalid error
	for i, id := range ids {
		if _, invalid = g.admit(ctx, id, noOptions); invalid != nil {
			ids = ids[:i]
			break
		}
	}
	f := maintenance.Forget{Table: g.table, IDs: ids}
	f.Report = func(i int, removed bool) { report(ForgetResult{Index: i, Removed: removed}) }
	if o.DryRun {
		return errors.Join(f.Preview(ctx, func(i int, waitErr error) {
			result := ForgetResult{Index: i, InFlight: g.leasedError(ids[i])}
			if waitErr != nil {
				result.InFlight = g.waitError(ids[i], waitErr)
			}
			report(result)
		}), invalid)
	}
	return errors.Join(f.Run(ctx, func(i int) error {
		removed, err := g.forget(ctx, ids[i])
		if err != nil && !errors.Is(err, ErrInFlight) {
			return err
		}
		report(ForgetResult{Index: i, Removed: removed, InFlight: err})
		return nil
	}), invalid)
}

// ForgetBetween deletes the records of the messages that this consumer processed at or after from and before to, by the
// server's clock. Use it to reprocess the messages of a bad release. It works like [Guard.Sweep], and one call runs at a time
// per table and consumer. It cannot see uncommitted records, so choose a to that is older than the longest delivery.
//
// It ends with one read of the whole table, which MaxTime does not limit, to find records that moved or were locked. If some
// stay locked, it returns [ErrInFlight].
func (g *Guard) ForgetBetween(ctx context.Context, from, to time.Time, o SweepOptions) (SweepResult, error) {
	err := g.ready()
	switch {
	case err != nil:
	case !from.Before(to):
		err = handlertx.Setup(fmt.Sprintf("txidem: ForgetBetween: from %s is not before to %s", from, to))
	case g.cfg.Former != "":
		err = handlertx.Setup("txidem: ForgetBetween cannot be used with Config.Former: use ForgetMany until the move is finished")
	default:
		err = o.validate()
	}
	if err != nil {
		return SweepResult{Next: o.From}, err
	}
	return o.run(ctx, maintenance.SweepBetween(g.table, from, to))
}

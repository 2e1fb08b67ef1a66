package maintenance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

const (
	// The size of a step in blocks. It is limited because a step is quick where nothing has expired, and the next one may meet
	// blocks full of expired records, which takes ten times as long.
	firstSweepStep = 16
	maxSweepStep   = 512

	// rowWait is how long a step waits for a locked row. It holds the rows that it has already deleted.
	rowWait = 10 * time.Millisecond

	// stepIdle is how long an unresponsive sweeper may keep its step open, in addition to the pause.
	stepIdle = 5 * time.Second
)

var errBusy = errors.New("txidem: another sweep is running")

// SweepResult is txidem.SweepResult.
type SweepResult struct {
	Deleted, Unconfirmed, Next int64
	Busy                       bool
}

// Sweep deletes the records that meet a condition. It is run once.
type Sweep struct {
	walker
	table     *record.Table
	operation string // names the advisory lock, so it must not change between releases
	sql       sqlgen.Sweep
	args      []any // of the condition
	expiry    bool  // it deletes expired records; otherwise the messages are meant to run again
	report    func(scanned, blocks, deleted int64)

	began      int64     // by the server's clock, in microseconds since 1970
	lastFailed time.Time // when a transaction last failed
	result     SweepResult
}

// SweepExpired returns a sweep of the records that are older than age.
func SweepExpired(t *record.Table, age time.Duration) *Sweep {
	return &Sweep{
		table: t, operation: "sweep", expiry: true,
		sql: sqlgen.NewSweep(t.Spec(), sqlgen.Expired), args: []any{sqlgen.Seconds(age)},
	}
}

// SweepBetween returns a sweep of the records that were processed in a range of time.
func SweepBetween(t *record.Table, from, to time.Time) *Sweep {
	return &Sweep{
		table: t, operation: "forget",
		sql: sqlgen.NewSweep(t.Spec(), sqlgen.Between), args: []any{record.Storable(from), record.Storable(to)},
	}
}

// Run sweeps until the end of the table or of the time. It calls report after each step.
func (s *Sweep) Run(ctx context.Context, o Options, report func(scanned, blocks, deleted int64)) (SweepResult, error) {
	s.walker, s.report = newWalker(o, firstSweepStep, maxSweepStep), report
	err := s.run(ctx)
	s.result.Next = s.next
	switch {
	case errors.Is(err, errBusy):
		s.result.Busy = true
		return s.result, nil
	case pgerr.State(err) == pgerr.LockNotAvailable:
		return s.result, fault.Wrap(ctx, s.operation+": the table is locked, possibly by a migration: try again later", err)
	default:
		return s.result, s.table.Explain(ctx, s.operation, err)
	}
}

func (s *Sweep) run(ctx context.Context) error {
	err := s.read(ctx, func(q dbconn.Querier) error {
		if err := q.Row(ctx, sqlgen.Now).Scan(&s.began); err != nil {
			return err
		}
		return s.measure(ctx, q, s.table.Qualified())
	})
	if err != nil {
		return err
	}
	remaining, err := s.walk(ctx, s)
	if remaining > 0 {
		return fmt.Errorf("%w: other transactions keep %d of the records locked: repeat the call when they have ended",
			fault.ErrInFlight, remaining)
	}
	return err
}

func (s *Sweep) progress() { s.report(s.next, s.blocks, s.result.Deleted) }

// missed leaves expired records to the next sweep, since they only take up space.
func (s *Sweep) missed(ctx context.Context) (rowsByBlock, error) {
	missed := rowsByBlock{}
	if s.expiry {
		return missed, nil
	}
	args := append([]any{record.FromMicros(s.began), s.table.Consumer}, s.args...)
	return missed, s.read(ctx, func(q dbconn.Querier) error {
		return q.Each(ctx, s.sql.Remaining, args, func(row dbconn.Row) error {
			var block, rows int64
			err := row.Scan(&block, &rows)
			missed[block] = rows
			return err
		})
	})
}

// do is Pool.Do, and notes failures for lock.
func (s *Sweep) do(ctx context.Context, fn func(dbconn.Session) error) error {
	return s.table.Pool.Do(ctx, func(session dbconn.Session) error {
		err := fn(session)
		if err != nil {
			s.lastFailed = time.Now()
		}
		return err
	})
}

// read runs fn in a transaction that has the sweep's lock and no statement timeout.
func (s *Sweep) read(ctx context.Context, fn func(dbconn.Querier) error) error {
	return s.do(ctx, func(session dbconn.Session) error {
		return session.Read(ctx, func(q dbconn.Querier) error {
			if err := s.lock(ctx, q, s.table.InFlightWait, 0); err != nil {
				return err
			}
			return fn(q)
		})
	})
}

// deletion is one step.
type deletion struct {
	blockRange
	records int64
	took    time.Duration
}

// step does not resolve a COMMIT of unknown outcome: any records that it left count as missed.
func (s *Sweep) step(ctx context.Context, blocks blockRange, pause time.Duration) (time.Duration, error) {
	d := deletion{blockRange: blocks}
	switch err := s.do(ctx, func(session dbconn.Session) error { return s.attempt(ctx, session, &d, pause) }); {
	case errors.Is(err, fault.ErrCommitUnknown):
		s.result.Unconfirmed += d.records
	case err != nil:
		return 0, err
	default:
		s.result.Deleted += d.records
	}
	return d.took, nil
}

// attempt first tries a plain DELETE. If a row is locked, it uses a slower statement that skips locked rows, and so can only
// wait for a table lock.
func (s *Sweep) attempt(ctx context.Context, session dbconn.Session, d *deletion, pause time.Duration) error {
	try := func(query string, lockWait, pause time.Duration) error {
		return session.Write(ctx, dbconn.ReadWrite, func(q dbconn.Querier) error {
			if err := s.lock(ctx, q, lockWait, pause); err != nil {
				return err
			}
			if !retry.Sleep(ctx, pause) { // under the lock, so that no other sweep starts between two steps
				return ctx.Err()
			}
			return s.delete(ctx, q, query, d)
		})
	}
	err := try(s.sql.Delete, rowWait, pause)
	if state := pgerr.State(err); state != pgerr.LockNotAvailable && state != pgerr.Deadlock {
		return err
	}
	if s.table.Layout.Sharded {
		return nil // Citus cannot skip a row, so the whole range is missed
	}
	return try(s.sql.DeleteFree, s.table.InFlightWait, 0)
}

// lock excludes other sweeps until the transaction ends. An idle transaction with this lock has neither a snapshot nor an id,
// so it does not hold back VACUUM. After a failure, the holder may be this sweep's own lost connection, so lock then waits until
// the server's idle timeout has ended that.
func (s *Sweep) lock(ctx context.Context, q dbconn.Querier, lockWait, pause time.Duration) error {
	key, idle := "txidem "+s.operation+" "+s.table.Qualified()+" "+s.table.Consumer, pause+stepIdle
	for {
		var locked bool
		switch err := q.Row(ctx, s.sql.Lock, key, sqlgen.Timeout(lockWait), sqlgen.Timeout(idle)).Scan(&locked); {
		case err != nil:
			return err
		case locked:
			return q.Run(ctx, s.sql.Settled)
		case time.Since(s.lastFailed) > idle:
			return errBusy
		case !retry.Sleep(ctx, rowWait):
			return ctx.Err()
		}
	}
}

func (s *Sweep) delete(ctx context.Context, q dbconn.Querier, query string, d *deletion) error {
	if err := boundShardWaits(ctx, q, s.table, rowWait); err != nil {
		return err
	}
	var horizon *int64
	err := q.Row(ctx, query, append(d.args(s.table.Consumer), s.args...)...).Scan(&d.records, (*int64)(&d.took), &horizon)
	if err != nil || !s.expiry {
		return err
	}
	return s.table.AdvanceHorizon(ctx, q, horizon)
}

// boundShardWaits sets lock_timeout on Citus's workers, if the table has any.
func boundShardWaits(ctx context.Context, q dbconn.Querier, t *record.Table, wait time.Duration) error {
	for _, setting := range t.Spec().BoundShardWaits(sqlgen.Timeout(wait)) {
		if err := q.Run(ctx, setting); err != nil {
			return err
		}
	}
	return nil
}

package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// The size of a step in blocks. It has a limit because a step is quick where nothing has expired, and the next one may meet
// blocks full of expired records, which takes ten times as long.
const (
	firstStep = 16
	maxStep   = 512
)

// rowWait is how long a step waits for a row that is locked. It holds the rows that it has deleted by then.
const rowWait = 10 * time.Millisecond

// stepIdle is how long a sweep that has fallen silent may keep its step open, beside the pause.
const stepIdle = 5 * time.Second

// errSweeping: another sweep is at work.
var errSweeping = errors.New("txidem: another sweep is at work")

// sweep is the blockJob of Guard.Sweep and Guard.ForgetBetween.
type sweep struct {
	walker
	g      *Guard
	report func(SweepProgress)
	sql    sqlgen.Sweep
	table  string    // quoted
	which  []any     // the arguments of the condition
	doing  string    // sweeps that do the same are one at a time
	expiry bool      // it removes expired records; otherwise the messages are meant to run again
	began  int64     // by the server's clock, in microseconds since 1970
	failed time.Time // the last time that a transaction did, the zero value for never
	result SweepResult
}

// newSweep makes a sweep of expired records. It leaves those that a claim may need which is waiting: that has compared the
// message's time with the clock when it began.
func (g *Guard) newSweep(o SweepOptions) *sweep {
	return g.removing("sweep", o, sqlgen.Expired, sqlgen.Seconds(g.cfg.SweepAge()))
}

// removing makes a sweep of the records that meet a condition.
func (g *Guard) removing(doing string, o SweepOptions, condition string, which ...any) *sweep {
	return &sweep{
		walker: walker{pause: o.Pause, maxTime: o.MaxTime, next: o.From, size: firstStep, maxSize: maxStep},
		g:      g, report: o.Progress, doing: doing, expiry: condition == sqlgen.Expired,
		sql:   sqlgen.NewSweep(g.cfg.table(), condition),
		table: sqlgen.Qualify(g.cfg.Schema, g.cfg.Table),
		which: which,
	}
}

// finish runs the sweep and explains its end.
func (s *sweep) finish(ctx context.Context) (SweepResult, error) {
	err := s.run(ctx)
	s.result.Next = s.next
	switch {
	case errors.Is(err, errSweeping):
		s.result.Busy, err = true, nil
	case pgerr.State(err) == pgerr.LockNotAvailable:
		err = withContext(ctx, s.doing+": the table is locked, by a migration perhaps: try again later", err)
	case err != nil:
		err = s.g.explain(ctx, s.doing, err)
	}
	return s.result, err
}

// run makes steps until the end of the table, or of the time.
func (s *sweep) run(ctx context.Context) error {
	if err := s.read(ctx, func(ask asker) error { return s.prepare(ctx, ask) }); err != nil {
		return err
	}
	remaining, err := s.walk(ctx, s)
	if remaining > 0 {
		return fmt.Errorf("%w: other transactions keep %d of the records locked: repeat the call when they have ended", ErrInFlight, remaining)
	}
	return err
}

func (s *sweep) prepare(ctx context.Context, ask asker) error {
	if err := ask.row(ctx, sqlgen.Now, nil, into(&s.began)); err != nil {
		return err
	}
	return s.measure(ctx, ask, s.table)
}

func (s *sweep) progress() {
	if s.report != nil {
		s.report(SweepProgress{Scanned: s.next, Blocks: s.blocks, Deleted: s.result.Deleted})
	}
}

// missed leaves expired records to the next sweep, since they only take up space.
func (s *sweep) missed(ctx context.Context) (rowsByBlock, error) {
	missed := rowsByBlock{}
	if s.expiry {
		return missed, nil
	}
	return missed, s.read(ctx, func(ask asker) error {
		return ask.all(ctx, s.sql.Remaining, append([]any{fromMicros(s.began), s.g.consumer}, s.which...), func(row scanner) error {
			var block, rows int64
			err := row.Scan(&block, &rows)
			missed[block] = rows
			return err
		})
	})
}

// withRetry notes when fn has failed.
func (s *sweep) withRetry(ctx context.Context, fn func(on session) error) error {
	return s.g.withRetry(ctx, func(on session) error {
		err := fn(on)
		if err != nil {
			s.failed = time.Now()
		}
		return err
	})
}

// read runs fn in a transaction that has the sweep's lock and no statement timeout.
func (s *sweep) read(ctx context.Context, fn func(asker) error) error {
	return s.withRetry(ctx, func(on session) error {
		return on.transact(ctx, func(ask asker) error {
			if err := s.lock(ctx, ask, s.g.cfg.InFlightWait, 0); err != nil {
				return err
			}
			return fn(ask)
		})
	})
}

// step does not resolve a COMMIT of unknown outcome: the records that it may have left are missed ones.
func (s *sweep) step(ctx context.Context, blocks blockRange, pause time.Duration) (time.Duration, error) {
	r := removal{blockRange: blocks}
	err := s.withRetry(ctx, func(on session) error { return s.try(ctx, on, &r, pause) })
	switch {
	case errors.Is(err, ErrCommitUnknown):
		s.result.Unconfirmed += r.records
	case err != nil:
		return 0, err
	default:
		s.result.Deleted += r.records
	}
	return r.took, nil
}

// try makes one attempt at a step, or two where a row is locked: the second passes over it. Only the second reads the range
// twice and locks before it deletes.
func (s *sweep) try(ctx context.Context, on session, r *removal, pause time.Duration) error {
	err := on.write(ctx, func(ask asker) error { return s.remove(ctx, ask, r, pause) })
	if state := pgerr.State(err); state != pgerr.LockNotAvailable && state != pgerr.Deadlock {
		return err
	}
	if s.g.distributed() {
		return nil // Citus cannot pass over a row: the whole range is missed
	}
	return on.write(ctx, func(ask asker) error { return s.removeFree(ctx, ask, r) })
}

// removal is what one step does.
type removal struct {
	blockRange
	records int64
	took    time.Duration
}

// remove waits for the pause with the lock in hand, so that no other sweep comes in between two steps, and then removes. A
// row that a delivery has locked makes it fail after rowWait.
func (s *sweep) remove(ctx context.Context, ask asker, r *removal, pause time.Duration) error {
	if err := s.lock(ctx, ask, rowWait, pause); err != nil {
		return err
	}
	if !sleep(ctx, pause) {
		return ctx.Err()
	}
	return s.delete(ctx, ask, s.sql.Delete, r)
}

// removeFree passes over the rows that are locked, so that all it can wait for is a lock on the table.
func (s *sweep) removeFree(ctx context.Context, ask asker, r *removal) error {
	if err := s.lock(ctx, ask, s.g.cfg.InFlightWait, 0); err != nil {
		return err
	}
	return s.delete(ctx, ask, s.sql.DeleteFree, r)
}

// lock makes this sweep the only one, until the end of the transaction. An idle transaction with this lock has neither a
// snapshot nor an id, and so holds back no VACUUM. When a connection was lost, the server may have the lock of that one for
// a moment longer, or until stepIdle ends it.
func (s *sweep) lock(ctx context.Context, ask asker, wait, pause time.Duration) error {
	key, idle := "txidem "+s.doing+" "+s.table+" "+s.g.cfg.Consumer, pause+stepIdle
	for {
		var alone bool
		err := ask.row(ctx, s.sql.Lock, []any{key, sqlgen.Timeout(wait), sqlgen.Timeout(idle)}, func(row scanner) error {
			return row.Scan(&alone)
		})
		switch {
		case err != nil:
			return err
		case alone:
			return ask.all(ctx, s.sql.Settled, nil, nil)
		case time.Since(s.failed) > idle:
			return errSweeping
		case !sleep(ctx, rowWait):
			return ctx.Err()
		}
	}
}

func (s *sweep) delete(ctx context.Context, ask asker, query string, r *removal) error {
	for _, sql := range s.g.bounds(sqlgen.Timeout(rowWait)) {
		if err := ask.all(ctx, sql, nil, nil); err != nil {
			return err
		}
	}
	var horizon *int64
	err := ask.row(ctx, query, append(r.args(s.g.consumer), s.which...), into(&r.records, (*int64)(&r.took), &horizon))
	if err != nil || !s.expiry {
		return err
	}
	return s.g.advanceHorizon(ctx, ask, horizon)
}

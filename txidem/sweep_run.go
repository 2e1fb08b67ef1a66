package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// A step is as many blocks as take between half of stepTime and all of it. It begins with firstStep, and never has more
// than maxStep: where nothing has expired a step is quick, and the next one may meet blocks that are full of expired
// records, which takes ten times as long.
const (
	stepTime  = 50 * time.Millisecond
	firstStep = 16
	maxStep   = 512
)

// rowWait is how long a step waits for a row that is locked. It holds the rows that it has deleted by then.
const rowWait = 10 * time.Millisecond

// stepIdle is how long a sweep that has fallen silent may keep its step open, beside the pause.
const stepIdle = 5 * time.Second

// errSweeping: another sweep is at work.
var errSweeping = errors.New("txidem: another sweep is at work")

// sweep is one sweep on its way through the table.
type sweep struct {
	g       *Guard
	options SweepOptions
	sql     sqlgen.Sweep
	table   string // quoted
	which   []any  // the arguments of the condition
	doing   string // sweeps that do the same are one at a time
	blocks  int64  // of the table when the sweep began
	size    int64  // blocks of the next step
	maxSize int64
	failed  time.Time // the last time that a transaction did, the zero value for never
	result  SweepResult
}

// newSweep makes a sweep of expired records. It leaves those that a claim may need which is waiting: that has compared the
// message's time with the clock when it began.
func (g *Guard) newSweep(o SweepOptions) *sweep {
	return g.removing("sweep", o, sqlgen.Expired, sqlgen.Seconds(g.cfg.SweepAge()))
}

// removing makes a sweep of the records that meet a condition.
func (g *Guard) removing(doing string, o SweepOptions, condition string, which ...any) *sweep {
	if o.Pause == 0 {
		o.Pause = DefaultSweepPause
	}
	return &sweep{
		g: g, options: o, result: SweepResult{Next: o.From}, doing: doing,
		sql:   sqlgen.NewSweep(g.cfg.table(), condition),
		table: sqlgen.Qualify(g.cfg.Schema, g.cfg.Table),
		which: which,
	}
}

// finish runs the sweep and explains its end.
func (s *sweep) finish(ctx context.Context) (SweepResult, error) {
	err := s.run(ctx)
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
	start := time.Now()
	if err := s.measure(ctx); err != nil {
		return err
	}
	for pause := time.Duration(0); ; pause = s.options.Pause {
		if err := s.step(ctx, pause); err != nil {
			return err
		}
		if s.options.Progress != nil {
			s.options.Progress(SweepProgress{Scanned: s.result.Next, Blocks: s.blocks, Deleted: s.result.Deleted})
		}
		if s.result.Next >= s.blocks {
			s.result.Next = 0
			return nil
		}
		if s.options.MaxTime > 0 && time.Since(start) >= s.options.MaxTime {
			return nil
		}
	}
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

// measure asks how large the table is. A step takes its range of blocks from every partition.
func (s *sweep) measure(ctx context.Context) error {
	var tables int64
	err := s.withRetry(ctx, func(on session) error {
		return on.transact(ctx, func(ask asker) error {
			if err := s.lock(ctx, ask, s.g.cfg.InFlightWait, 0); err != nil {
				return err
			}
			return ask.row(ctx, s.sql.Size, []any{s.table}, func(row scanner) error { return row.Scan(&s.blocks, &tables) })
		})
	})
	s.maxSize = max(maxStep/max(tables, 1), 1)
	s.size = min(firstStep, s.maxSize)
	return err
}

// step removes the expired records of the next blocks. Those of a COMMIT without an answer are not asked for: what may be
// left of them is for the next sweep.
func (s *sweep) step(ctx context.Context, pause time.Duration) error {
	r := removal{from: s.result.Next, to: min(s.result.Next+s.size, s.blocks)}
	err := s.withRetry(ctx, func(on session) error { return s.try(ctx, on, &r, pause) })
	if errors.Is(err, ErrCommitUnknown) {
		s.result.Unconfirmed += r.records
		r.records, err = 0, nil
	}
	if err != nil {
		return err
	}
	s.result.Deleted += r.records
	s.result.Next = r.to
	s.adapt(r.took)
	return nil
}

// try makes one attempt at a step, or two where a row is locked: the second passes over it. Only the second reads the range
// twice and locks before it deletes.
func (s *sweep) try(ctx context.Context, on session, r *removal, pause time.Duration) error {
	err := on.write(ctx, func(ask asker) error { return s.remove(ctx, ask, r, pause) })
	if state := pgerr.State(err); state != pgerr.LockNotAvailable && state != pgerr.Deadlock {
		return err
	}
	if s.g.distributed() {
		return nil // Citus cannot pass over a row: the next sweep will find all of them
	}
	return on.write(ctx, func(ask asker) error { return s.removeFree(ctx, ask, r) })
}

// adapt makes the next step larger or smaller.
func (s *sweep) adapt(took time.Duration) {
	switch {
	case took > stepTime:
		s.size = max(s.size/2, 1)
	case took < stepTime/2:
		s.size = min(s.size*2, s.maxSize)
	}
}

// removal is what one step does.
type removal struct {
	from, to int64 // blocks
	records  int64
	took     time.Duration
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
	var ms float64
	args := append([]any{firstOf(r.from), firstOf(r.to), s.g.cfg.Consumer}, s.which...)
	err := ask.row(ctx, query, args, func(row scanner) error { return row.Scan(&r.records, &ms) })
	r.took = time.Duration(ms * float64(time.Millisecond))
	return err
}

// firstOf is a tid that comes before those of a block and after those of the blocks before.
func firstOf(block int64) string { return fmt.Sprintf("(%d,0)", block) }

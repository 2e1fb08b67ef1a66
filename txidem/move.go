package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// moveStep is how many blocks of the former table a step of a move reads: some hundred records, so that deliveries hardly
// notice it.
const moveStep = 4

// MoveOptions say how a move goes. The zero value is for the whole table.
type MoveOptions struct {
	// Pause is the time between two steps, which deliveries have for themselves. Default 50 ms ([DefaultSweepPause]).
	Pause time.Duration

	// MaxTime is how long a move may begin new steps. It makes one at least. Default: as long as it takes.
	MaxTime time.Duration

	// From is where the move begins: what [MoveResult.Next] of an earlier one said. Default: the beginning of the table.
	From int64

	// Progress is told the result so far after each step, and how many blocks the former table has. Default none.
	Progress func(so MoveResult, blocks int64)
}

// MoveResult is what [Guard.Move] has done, also when it ended in an error.
type MoveResult struct {
	// Copied is how many records were copied. Those that were there already are not among them, nor those of a step whose
	// COMMIT had no answer.
	Copied int64

	// Left is how many live records were not copied, since the time of their messages is not in their ids, there is no
	// partition for it, or somebody holds the message (processed_at is NULL). They need the former table. Of a move in
	// parts, add up what each has left.
	Left int64

	// Next is where to go on, for [MoveOptions.From], after a move that did not come to the end of the table; otherwise 0.
	Next int64
}

// Move copies the live records of this Guard's consumer from [Config.Former] to the table in partitions, in short steps,
// while deliveries go on. It takes the time of a message from [Config.MessageTime]. In this order a plain table is replaced
// and no id is forgotten:
//
//  1. See that each message has a time, in its id or by [TimeOf]. One without is refused from step 3 on.
//  2. Make the new table under another name with package migrations: Apply, and Maintain with the Retention of each
//     consumer.
//  3. Roll out a Config with [LayoutPartitioned], the new Table, and the plain one as Former, and with it RunMaintainer of
//     package migrations in place of [Guard.RunSweeper]. Instances with the old Config work beside those with the new one.
//  4. When the last instance with the old Config has ended, and its transactions too, call Move for each consumer.
//  5. When Left is 0, roll out the Config without Former. When it is not, or the time is not in the ids, so that Move cannot
//     be called, first wait until Retention and five minutes have passed since step 4.
//  6. When the last instance with Former has ended, drop the plain table, and the one of its versions beside it.
//
// The table of BabelQueue is replaced by a plain one in the same way: with [LayoutPlain], a new table from package
// migrations, and the name of theirs as Former from step 3 on. Instances that use theirs, by BabelQueue's own store or by
// [LayoutBabelQueue], work beside those with the new Config. No time of the messages is needed, and every live record is
// copied; those without an expires_at are kept for ever.
//
// MessageTime has to return the very time that TimeOf gives to the deliveries, where both are used. Until step 4 is over,
// use [Guard.Forget] of an instance with the new Config: one with the old does not know of the records in the new table.
//
// Move can be interrupted and repeated. The role needs SELECT and UPDATE on the former table, and INSERT on the new one,
// with SELECT and UPDATE where the former one is BabelQueue's.
func (g *Guard) Move(ctx context.Context, o MoveOptions) (MoveResult, error) {
	m := move{g: g, result: MoveResult{Next: o.From}}
	if err := g.pooled(); err != nil {
		return m.result, err
	}
	if o.From < 0 {
		return m.result, handlertx.Setup("txidem: MoveOptions: From is negative")
	}
	if g.cfg.Former == "" || g.partitioned() && g.cfg.MessageTime == nil {
		return m.result, handlertx.Setup("txidem: Move needs a Config with Former, and for LayoutPartitioned with " +
			"MessageTime, since it has the ids only: where they say no time, wait until Retention has passed instead")
	}
	if o.Pause == 0 {
		o.Pause = DefaultSweepPause
	}
	m.sql = sqlgen.NewMove(g.cfg.table())
	if err := m.run(ctx, o); err != nil {
		return m.result, g.explain(ctx, "move", err)
	}
	return m.result, nil
}

// move is one move on its way through the former table.
type move struct {
	g      *Guard
	sql    sqlgen.Move
	result MoveResult
}

func (m *move) run(ctx context.Context, o MoveOptions) error {
	start := time.Now()
	var blocks int64
	err := m.g.withRetry(ctx, func(s session) error {
		return s.transact(ctx, func(ask asker) error {
			return ask.row(ctx, m.sql.Blocks, nil, func(row scanner) error { return row.Scan(&blocks) })
		})
	})
	for first := true; err == nil && m.result.Next < blocks; first = false {
		if !first && (o.MaxTime > 0 && time.Since(start) >= o.MaxTime) {
			return nil
		}
		if !first && !sleep(ctx, o.Pause) {
			return ctx.Err()
		}
		err = m.step(ctx, min(m.result.Next+moveStep, blocks))
		if err == nil && o.Progress != nil {
			o.Progress(m.result, blocks)
		}
	}
	if err == nil {
		m.result.Next = 0
	}
	return err
}

// step copies the records of the blocks up to one. Where COMMIT is of unknown outcome it is taken again: what is there is
// not copied twice.
func (m *move) step(ctx context.Context, to int64) error {
	var copied, left int64
	try := func(s session) error {
		return s.write(ctx, func(ask asker) error {
			if m.sql.Step != "" {
				args := []any{firstOf(m.result.Next), firstOf(to), m.g.consumer}
				return ask.row(ctx, m.sql.Step, args, func(row scanner) error { return row.Scan(&copied) })
			}
			if err := ask.row(ctx, sqlgen.PlainDates, nil, scanNothing); err != nil {
				return err
			}
			records, err := m.read(ctx, ask, to)
			if err != nil {
				return err
			}
			args := []any{records.ids, m.g.consumer, records.made, records.processed}
			err = ask.row(ctx, m.sql.Copy, args, func(row scanner) error { return row.Scan(&copied, &left) })
			left += records.undated
			return err
		})
	}
	err := m.g.withRetry(ctx, try)
	if errors.Is(err, ErrCommitUnknown) {
		err = m.g.withRetry(ctx, try)
	}
	if err != nil {
		return fmt.Errorf("blocks %d to %d of the former table: %w", m.result.Next, to, err)
	}
	m.result.Copied += copied
	m.result.Left += left
	m.result.Next = to
	return nil
}

// movedRecords are the live records of a step, and how many more there are where the time of the message, or that of
// the record, is missing.
type movedRecords struct {
	ids             []string
	made, processed []time.Time
	undated         int64
}

func (m *move) read(ctx context.Context, ask asker, to int64) (r movedRecords, err error) {
	args := []any{firstOf(m.result.Next), firstOf(to), m.g.consumer}
	err = ask.all(ctx, m.sql.Read, args, func(row scanner) error {
		var id string
		var processed *int64
		if err := row.Scan(&id, &processed); err != nil {
			return err
		}
		made, known := m.g.cfg.MessageTime(id)
		if !known || made.IsZero() || processed == nil {
			r.undated++
			return nil
		}
		r.ids = append(r.ids, id)
		r.made = append(r.made, storable(made))
		r.processed = append(r.processed, time.UnixMicro(*processed).UTC())
		return nil
	})
	return r, err
}

// scanNothing reads a row of two texts that nobody needs.
func scanNothing(row scanner) error { return row.Scan(new(string), new(string)) }

package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// A step of a move writes some hundred to two thousand records, so that deliveries hardly notice it.
const (
	firstMoveStep = 4
	maxMoveStep   = 16
)

// move is the blockJob of Guard.Move.
type move struct {
	walker
	g            *Guard
	report       func(MoveResult, int64)
	sql          sqlgen.Move
	copied, left int64
	uncopyable   int64 // records that the last comparison found held, or without a time or partition
}

func (m *move) result() MoveResult { return MoveResult{Copied: m.copied, Left: m.left, Next: m.next} }

func (m *move) progress() {
	if m.report != nil {
		m.report(m.result(), m.blocks)
	}
}

func (m *move) run(ctx context.Context) error {
	err := m.g.withRetry(ctx, func(s session) error {
		return s.transact(ctx, func(ask asker) error { return m.prepare(ctx, ask) })
	})
	if err != nil {
		return err
	}
	remaining, err := m.walk(ctx, m)
	if err != nil || m.next != 0 {
		return err
	}
	m.left = m.uncopyable + remaining
	return m.write(ctx, func(ask asker) error { return m.carryHorizon(ctx, ask) })
}

// prepare renders the statements for the columns of the former table and the privileges of the role.
func (m *move) prepare(ctx context.Context, ask asker) error {
	former, err := m.g.shapeOf(ctx, ask.row, m.g.cfg.Former)
	if err != nil {
		return err
	}
	var mayUpdate bool
	err = ask.row(ctx, sqlgen.MayUpdate, []any{sqlgen.Qualify(m.g.cfg.Schema, m.g.cfg.Table)}, into(&mayUpdate))
	if err != nil {
		return err
	}
	m.sql = sqlgen.NewMove(m.g.table(), sqlgen.MoveOptions{Extended: former.extended, Update: mayUpdate})
	return m.measure(ctx, ask, sqlgen.Qualify(m.g.cfg.Schema, m.g.cfg.Former))
}

// write commits fn, and repeats it if the outcome of COMMIT is unknown.
func (m *move) write(ctx context.Context, fn func(asker) error) error {
	try := func(s session) error { return s.write(ctx, fn) }
	err := m.g.withRetry(ctx, try)
	if errors.Is(err, ErrCommitUnknown) {
		err = m.g.withRetry(ctx, try)
	}
	return err
}

func (m *move) step(ctx context.Context, r blockRange, pause time.Duration) (took time.Duration, err error) {
	if !sleep(ctx, pause) {
		return 0, ctx.Err()
	}
	var copied int64
	err = m.write(ctx, func(ask asker) error {
		ids, times, err := m.lockRecords(ctx, ask, r)
		if err != nil {
			return err
		}
		return ask.row(ctx, m.sql.Copy, []any{ids, times, m.g.consumer}, into(&copied, (*int64)(&took)))
	})
	if err != nil {
		return 0, fmt.Errorf("blocks %d to %d of the former table: %w", r.from, r.to, err)
	}
	m.copied += copied
	return took, nil
}

// lockRecords locks the records in a range, and returns the ids and message times of those that can be copied.
func (m *move) lockRecords(ctx context.Context, ask asker, r blockRange) (ids []string, times []time.Time, err error) {
	partitions, err := m.g.partitions(ctx, ask)
	if err != nil {
		return nil, nil, err
	}
	err = ask.all(ctx, m.sql.Lock, r.args(m.g.consumer), func(row scanner) error {
		var id string
		if err := row.Scan(&id); err != nil {
			return err
		}
		if made, fits := m.place(id, partitions); fits {
			ids, times = append(ids, id), append(times, made)
		}
		return nil
	})
	return ids, times, err
}

// place returns the time of a message, and whether the new table can take its record.
func (m *move) place(id string, partitions timeRanges) (made time.Time, fits bool) {
	made, err := m.g.timeOf(id, time.Time{})
	return made, err == nil && (!m.g.partitioned() || partitions.contain(made))
}

func (m *move) missed(ctx context.Context) (missed rowsByBlock, err error) {
	err = m.g.withRetry(ctx, func(s session) error {
		missed, m.uncopyable = rowsByBlock{}, 0
		return s.transact(ctx, func(ask asker) error { return m.compare(ctx, ask, missed) })
	})
	return missed, err
}

// compare counts each record that the new table lacks, either as missed or as uncopyable.
func (m *move) compare(ctx context.Context, ask asker, missed rowsByBlock) error {
	partitions, err := m.g.partitions(ctx, ask)
	if err != nil {
		return err
	}
	if err := ask.row(ctx, sqlgen.NoTimeouts, nil, into(new(string))); err != nil {
		return err
	}
	return ask.all(ctx, m.sql.Missing, []any{m.g.consumer}, func(row scanner) error {
		var block int64
		var id string
		var held bool
		if err := row.Scan(&block, &id, &held); err != nil {
			return err
		}
		if _, fits := m.place(id, partitions); fits && !held {
			missed[block]++
		} else {
			m.uncopyable++
		}
		return nil
	})
}

// carryHorizon makes the new table reject the messages whose records had expired in the former one, or were swept from it.
// In this order a concurrent sweep cannot hide a record from both queries.
func (m *move) carryHorizon(ctx context.Context, ask asker) error {
	if err := ask.row(ctx, sqlgen.NoTimeouts, nil, into(new(string))); err != nil {
		return err
	}
	var skipped *int64
	if err := ask.row(ctx, m.sql.Skipped, []any{m.g.consumer}, into(&skipped)); err != nil {
		return err
	}
	swept, err := m.g.formerHorizon(ctx, ask)
	if err != nil {
		return err
	}
	if err := m.g.advanceHorizon(ctx, ask, skipped); err != nil {
		return err
	}
	return m.g.advanceHorizon(ctx, ask, swept)
}

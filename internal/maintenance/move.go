package maintenance

import (
	"context"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// The size of a step in blocks. A step writes up to about two thousand records, so that deliveries hardly notice it.
const (
	firstMoveStep = 4
	maxMoveStep   = 16
)

// MoveResult is txidem.MoveResult.
type MoveResult struct{ Copied, Left, Next int64 }

// Move copies the live records of the former table. It calls report after each step.
func Move(ctx context.Context, t *record.Table, o Options, report func(r MoveResult, blocks int64)) (MoveResult, error) {
	m := move{walker: newWalker(o, firstMoveStep, maxMoveStep), table: t, report: report}
	err := m.run(ctx)
	return m.result(), t.Explain(ctx, "move", err)
}

type move struct {
	walker
	table        *record.Table
	report       func(MoveResult, int64)
	sql          sqlgen.Move
	copied, left int64
	uncopyable   int64 // records that the last comparison found leased, or without a time or partition
}

func (m *move) result() MoveResult { return MoveResult{Copied: m.copied, Left: m.left, Next: m.next} }

func (m *move) progress() { m.report(m.result(), m.blocks) }

func (m *move) run(ctx context.Context) error {
	if err := m.table.Pool.Read(ctx, func(q dbconn.Querier) error { return m.prepare(ctx, q) }); err != nil {
		return err
	}
	remaining, err := m.walk(ctx, m)
	if err != nil || m.next != 0 {
		return err
	}
	m.left = m.uncopyable + remaining
	return m.write(ctx, func(q dbconn.Querier) error { return m.carryHorizon(ctx, q) })
}

// prepare renders the statements for the columns of the former table and the privileges of the role.
func (m *move) prepare(ctx context.Context, q dbconn.Querier) error {
	former, err := m.table.ShapeOf(ctx, q, m.table.Former)
	if err != nil {
		return err
	}
	var mayUpdate bool
	if err := q.Row(ctx, sqlgen.MayUpdate, m.table.Qualified()).Scan(&mayUpdate); err != nil {
		return err
	}
	m.sql = sqlgen.NewMove(m.table.Spec(), sqlgen.MoveOptions{Extended: former.Extended, Update: mayUpdate})
	return m.measure(ctx, q, sqlgen.Qualify(m.table.Schema, m.table.Former))
}

func (m *move) write(ctx context.Context, fn func(dbconn.Querier) error) error {
	return m.table.Pool.WriteIdempotent(ctx, dbconn.ReadWrite, fn)
}

func (m *move) step(ctx context.Context, r blockRange, pause time.Duration) (took time.Duration, err error) {
	if !retry.Sleep(ctx, pause) {
		return 0, ctx.Err()
	}
	var copied int64
	err = m.write(ctx, func(q dbconn.Querier) error {
		ids, times, err := m.lockRecords(ctx, q, r)
		if err != nil {
			return err
		}
		return q.Row(ctx, m.sql.Copy, ids, times, m.table.Consumer).Scan(&copied, (*int64)(&took))
	})
	if err != nil {
		return 0, fmt.Errorf("blocks %d to %d of the former table: %w", r.from, r.to, err)
	}
	m.copied += copied
	return took, nil
}

// lockRecords locks the records in a range, and returns the ids and message times of those that can be copied.
func (m *move) lockRecords(ctx context.Context, q dbconn.Querier, r blockRange) (ids []string, times []time.Time, err error) {
	place, err := m.placer(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	err = q.Each(ctx, m.sql.Lock, r.args(m.table.Consumer), func(row dbconn.Row) error {
		var id string
		if err := row.Scan(&id); err != nil {
			return err
		}
		if created, fits := place(id); fits {
			ids, times = append(ids, id), append(times, created)
		}
		return nil
	})
	return ids, times, err
}

// placer returns a function that gives the time of a message, and whether the new table can take its record.
func (m *move) placer(ctx context.Context, q dbconn.Querier) (func(id string) (time.Time, bool), error) {
	if m.table.Layout.Expiry != layout.ByPartition {
		return func(id string) (time.Time, bool) { return m.table.TimeOf(id, time.Time{}) }, nil
	}
	partitions, err := m.table.Partitions(ctx, q)
	return func(id string) (time.Time, bool) {
		created, ok := m.table.TimeOf(id, time.Time{})
		return created, ok && partitions.Contain(created)
	}, err
}

func (m *move) missed(ctx context.Context) (missed rowsByBlock, err error) {
	err = m.table.Pool.Read(ctx, func(q dbconn.Querier) error {
		missed, m.uncopyable = rowsByBlock{}, 0
		return m.compare(ctx, q, missed)
	})
	return missed, err
}

// compare counts each record that the new table lacks, either as missed or as uncopyable.
func (m *move) compare(ctx context.Context, q dbconn.Querier, missed rowsByBlock) error {
	place, err := m.placer(ctx, q)
	if err != nil {
		return err
	}
	if err := q.Run(ctx, sqlgen.NoTimeouts); err != nil {
		return err
	}
	return q.Each(ctx, m.sql.Missing, []any{m.table.Consumer}, func(row dbconn.Row) error {
		var block int64
		var id string
		var leased bool
		if err := row.Scan(&block, &id, &leased); err != nil {
			return err
		}
		if _, fits := place(id); fits && !leased {
			missed[block]++
		} else {
			m.uncopyable++
		}
		return nil
	})
}

// carryHorizon makes the new table reject the messages whose records had expired in the former one, or were swept from it.
// In this order a concurrent sweep cannot hide a record from both queries.
func (m *move) carryHorizon(ctx context.Context, q dbconn.Querier) error {
	if err := q.Run(ctx, sqlgen.NoTimeouts); err != nil {
		return err
	}
	var skipped *int64
	if err := q.Row(ctx, m.sql.Skipped, m.table.Consumer).Scan(&skipped); err != nil {
		return err
	}
	swept, err := m.table.FormerHorizon(ctx, q)
	if err != nil {
		return err
	}
	if err := m.table.AdvanceHorizon(ctx, q, skipped); err != nil {
		return err
	}
	return m.table.AdvanceHorizon(ctx, q, swept)
}

package txidem

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// timeRange includes from and excludes to.
type timeRange struct{ from, to time.Time }

// timeRanges are the bounds of partitions, in ascending order.
type timeRanges []timeRange

func (all timeRanges) contain(t time.Time) bool {
	return slices.ContainsFunc(all, func(r timeRange) bool { return !t.Before(r.from) && t.Before(r.to) })
}

// partitions reads the bounds of the table's partitions.
func (g *Guard) partitions(ctx context.Context, ask asker) (all timeRanges, err error) {
	if !g.partitioned() {
		return nil, nil
	}
	if err := ask.row(ctx, sqlgen.PlainDates, nil, scanNothing); err != nil {
		return nil, err
	}
	err = ask.all(ctx, sqlgen.Partitions, []any{sqlgen.Qualify(g.cfg.Schema, g.cfg.Table)}, func(row scanner) error {
		var r timeRange
		err := row.Scan(&r.from, &r.to)
		all = append(all, r)
		return err
	})
	return all, err
}

// noPartitionError is an ErrNoPartition that can look up the partitions once the failed claim has released its connection.
type noPartitionError struct {
	error
	earliest func() time.Time
}

func (e *noPartitionError) Unwrap() error { return e.error }

func (g *Guard) noPartition(ctx context.Context, cause error) error {
	return &noPartitionError{
		error: fmt.Errorf("%w: %w: run migrations.Maintain, which creates partitions after the newest one but never before it",
			ErrNoPartition, cause),
		earliest: sync.OnceValue(func() time.Time { return g.earliestPartition(ctx) }),
	}
}

// earliestPartition returns the time before which there will never be a partition, or the zero time if it cannot find out.
// The wait is bounded because a caller of ClaimTx may hold the pool's last connection.
func (g *Guard) earliestPartition(ctx context.Context) time.Time {
	const firstRunReach = (14 + 31) * 24 * time.Hour // of Maintain, beyond the retention: two weeks, rounded to a month
	ctx, cancel := context.WithTimeout(ctx, g.claimTime())
	defer cancel()
	var all timeRanges
	_, err := g.withSession(ctx, func(s session) error {
		return s.transact(ctx, func(ask asker) (err error) {
			all, err = g.partitions(ctx, ask)
			return err
		})
	})
	switch {
	case err != nil:
		return time.Time{}
	case len(all) == 0:
		return time.Now().Add(-g.cfg.Retention).Add(-firstRunReach)
	default:
		return all[0].from
	}
}

// lasting makes ErrNoPartition permanent for a message from before the first partition, which no maintenance helps. Any other
// missing partition is a setup problem, as is one of the last two days, so the message is redelivered.
func lasting(m *message, err error) error {
	const recent = 48 * time.Hour
	if !errors.Is(err, ErrNoPartition) || time.Since(m.made) <= recent {
		return err
	}
	var missing *noPartitionError
	if errors.As(err, &missing) && m.made.Before(missing.earliest()) {
		return Permanent(err)
	}
	return err
}

package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// timeRange includes from and excludes to.
type timeRange struct{ from, to time.Time }

// Partitions are the bounds of a table's partitions, in ascending order.
type Partitions []timeRange

// Contain reports whether there is a partition for t.
func (all Partitions) Contain(t time.Time) bool {
	return slices.ContainsFunc(all, func(r timeRange) bool { return !t.Before(r.from) && t.Before(r.to) })
}

// Partitions reads the bounds of the table's partitions. q must be a transaction.
func (t *Table) Partitions(ctx context.Context, q dbconn.Querier) (all Partitions, err error) {
	if err := q.Run(ctx, sqlgen.PlainDates); err != nil {
		return nil, err
	}
	err = q.Each(ctx, sqlgen.Partitions, []any{t.Qualified()}, func(row dbconn.Row) error {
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

func (t *Table) noPartition(ctx context.Context, cause error) error {
	return &noPartitionError{
		error: fmt.Errorf("%w: %w: run migrations.Maintain, which creates partitions after the newest one but never before it",
			fault.ErrNoPartition, cause),
		earliest: sync.OnceValue(func() time.Time { return t.earliestPartition(ctx) }),
	}
}

// earliestPartition returns the time before which there will never be a partition, or the zero time if it cannot find out.
// The wait is bounded because a caller of ClaimTx may hold the pool's last connection.
func (t *Table) earliestPartition(ctx context.Context) time.Time {
	const firstRunReach = (14 + 31) * 24 * time.Hour // of Maintain, beyond the retention: two weeks, rounded to a month
	ctx, cancel := context.WithTimeout(ctx, t.ClaimTimeout())
	defer cancel()
	var all Partitions
	err := t.Pool.Once(ctx, func(s dbconn.Session) error {
		return s.Read(ctx, func(q dbconn.Querier) (err error) {
			all, err = t.Partitions(ctx, q)
			return err
		})
	})
	switch {
	case err != nil:
		return time.Time{}
	case len(all) == 0:
		return time.Now().Add(-t.Retention).Add(-firstRunReach)
	default:
		return all[0].from
	}
}

// FinalError returns the error to report for a delivery that has released its connection. It makes ErrNoPartition permanent
// for a message that precedes the first partition, because maintenance will never create one for it. Any other missing
// partition is a setup problem, as is one of the last two days.
func (m *Message) FinalError(err error) error {
	const recent = 48 * time.Hour
	if !errors.Is(err, fault.ErrNoPartition) || time.Since(m.Time) <= recent {
		return err
	}
	var missing *noPartitionError
	if errors.As(err, &missing) && m.Time.Before(missing.earliest()) {
		return fault.AsPermanent(err)
	}
	return err
}

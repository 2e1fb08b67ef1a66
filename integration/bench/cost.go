package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// costRun counts for one connection at a time.
type costRun struct {
	lab    *lab
	turns  *turns
	counts []costCounts // by contender
}

type costCounts struct{ trips, wal, dupTrips, dupWAL []float64 }

// costs measures every contender's Cost, in tables that are small and were written to since the last checkpoint.
func (l *lab) costs(ctx context.Context, p plan) ([]results.Cost, error) {
	run := costRun{lab: l, turns: &turns{}}
	c, err := l.newClient(ctx, loopback, 1, run.turns)
	if err != nil {
		return nil, err
	}
	defer c.close()
	all := c.contenders()
	for n := range warmTurns + p.costs {
		if n == warmTurns {
			run.counts = nil // what came before was the warm-up
		}
		if err := run.round(ctx, all); err != nil {
			return nil, err
		}
	}
	return run.results(all), nil
}

func (r *costRun) round(ctx context.Context, all []contender) error {
	if r.counts == nil {
		r.counts = make([]costCounts, len(all))
	}
	for _, i := range rand.Perm(len(all)) {
		if err := r.deliver(ctx, all[i], &r.counts[i]); err != nil {
			return fmt.Errorf("%s: %w", all[i].Name, err)
		}
	}
	return nil
}

// deliver counts one delivery, and one more of the same messages where there are duplicates.
func (r *costRun) deliver(ctx context.Context, c contender, into *costCounts) error {
	ids := source{}.take(c.Batch)
	trips, wal, err := r.count(ctx, c, ids, tally{processed: c.Batch})
	if err != nil {
		return err
	}
	into.trips, into.wal = append(into.trips, trips), append(into.wal, wal)
	if !c.records() {
		return nil
	}
	trips, wal, err = r.count(ctx, c, ids, tally{duplicates: c.Batch})
	into.dupTrips, into.dupWAL = append(into.dupTrips, trips), append(into.dupWAL, wal)
	return err
}

func (r *costRun) count(ctx context.Context, c contender, ids []string, want tally) (trips, wal float64, err error) {
	before, err := r.lab.walPosition(ctx)
	if err != nil {
		return 0, 0, err
	}
	turns := r.turns.n.Load()
	got, err := c.deliver(ctx, ids)
	if err == nil && got != want {
		err = fmt.Errorf("%+v, want %+v", got, want)
	}
	if err != nil {
		return 0, 0, err
	}
	trips = float64(r.turns.n.Load() - turns)
	after, err := r.lab.walPosition(ctx)
	return trips, float64(after-before) / float64(c.Batch), err
}

// walPosition is how many bytes of WAL the server has ever written.
func (l *lab) walPosition(ctx context.Context) (n int64, err error) {
	err = l.own.QueryRow(ctx, `SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint`).Scan(&n)
	return n, err
}

func (r *costRun) results(all []contender) []results.Cost {
	costs := make([]results.Cost, len(all))
	for i, c := range all {
		n := r.counts[i]
		costs[i] = results.Cost{Contender: c.Contender, RoundTrips: results.Median(n.trips), WALBytes: results.Median(n.wal)}
		if c.records() {
			costs[i].DuplicateRoundTrips, costs[i].DuplicateWALBytes = results.Median(n.dupTrips), results.Median(n.dupWAL)
		}
	}
	return costs
}

package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/txidem/txidem-go/integration/bench/cputime"
	"github.com/txidem/txidem-go/integration/bench/results"
)

// effort measures every contender's CPU time with one worker. It uses asyncLoop, so that no backend waits for the disk.
func (l *lab) effort(ctx context.Context, p plan) ([]results.Effort, error) {
	c, err := l.newClient(ctx, asyncLoop, 1, nil)
	if err != nil {
		return nil, err
	}
	defer c.close()
	partitioned, err := l.inPartitions(ctx, c.pool)
	if err != nil {
		return nil, err
	}
	r := &effortRun{field: newField(append(c.contenders(), partitioned), 1)}
	if err := r.prepare(ctx, p.effortSlice, c.pool); err != nil {
		return nil, err
	}
	for range p.effortTurns {
		for _, i := range rand.Perm(len(r.contenders)) {
			if err := r.turn(ctx, r.contenders[i]); err != nil {
				return nil, fmt.Errorf("CPU time of %s: %w", r.contenders[i].Name, err)
			}
		}
	}
	return r.efforts(), l.audit(ctx, r.effects, r.records)
}

// effortRun gives each contender turns of a fixed number of calls. Its maps are keyed by contender.
type effortRun struct {
	*field
	meter *cputime.Meter
	calls map[string]int
	turns map[string]*results.CPUTurns
}

const (
	maxPerTurn = 1000 // messages; keeps batches from growing the tables beyond the server's buffers
	sizings    = 3    // rounds that find how many calls fit into a turn; the fastest counts
)

// prepare warms up, sizes the turns and finds the server's processes.
func (r *effortRun) prepare(ctx context.Context, slice time.Duration, db cputime.Querier) (err error) {
	if err := r.warmUp(ctx); err != nil {
		return err
	}
	r.calls, r.turns = map[string]int{}, map[string]*results.CPUTurns{}
	for _, c := range r.contenders {
		r.turns[c.Name] = &results.CPUTurns{}
	}
	for range sizings {
		sample, err := r.round(ctx, slice)
		if err != nil {
			return err
		}
		for _, c := range r.contenders {
			r.calls[c.Name] = max(r.calls[c.Name], min(len(sample[c.Name].times), maxPerTurn/c.Batch))
		}
	}
	r.meter, err = cputime.NewMeter(ctx, db)
	return err
}

// turn generates its ids first, so that they do not count as the client's work.
func (r *effortRun) turn(ctx context.Context, c contender) error {
	ids := source{}.take(r.calls[c.Name] * c.Batch)
	before, err := r.meter.Read()
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(ids, c.Batch) {
		got, err := c.deliver(ctx, batch)
		if err != nil {
			return err
		}
		r.count(c, got)
	}
	after, err := r.meter.Read()
	r.turns[c.Name].Add(after.Since(before), len(ids), r.meter.Missing())
	return err
}

func (r *effortRun) efforts() []results.Effort {
	all := make([]results.Effort, len(r.contenders))
	for i, c := range r.contenders {
		all[i] = results.Effort{Contender: c.Contender, CPU: r.turns[c.Name].Summary(r.turns[cmp.Or(c.Baseline, c.Name)])}
	}
	return all
}

package main

import (
	"context"
	"fmt"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// measure follows the plan.
func (l *lab) measure(ctx context.Context, p plan) (*results.Report, error) {
	r := &results.Report{}
	var err error
	if r.Machine, err = l.machine(ctx); err != nil {
		return nil, err
	}
	for _, part := range []func(context.Context, plan, *results.Report) error{
		l.measureCosts, l.measureEfforts, l.measureCells, l.measureClaims, l.measureRetention,
	} {
		if err := part(ctx, p, r); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (l *lab) measureCosts(ctx context.Context, p plan, r *results.Report) (err error) {
	if p.costs == 0 {
		return nil
	}
	l.say("round trips and WAL bytes")
	if r.Delays, err = l.delays(ctx, p); err != nil {
		return err
	}
	r.Costs, err = l.costs(ctx, p)
	return err
}

func (l *lab) measureEfforts(ctx context.Context, p plan, r *results.Report) (err error) {
	if p.effortTurns == 0 {
		return nil
	}
	l.say("CPU time")
	r.Efforts, err = l.effort(ctx, p)
	return err
}

func (l *lab) measureCells(ctx context.Context, p plan, r *results.Report) error {
	for _, c := range p.cells {
		l.say("%s, workers: %d", c.at.Name, c.workers)
		measured, err := l.cell(ctx, c, p.cellTime)
		if err != nil {
			return fmt.Errorf("%s, %d workers: %w", c.at.Name, c.workers, err)
		}
		r.Cells = append(r.Cells, measured)
	}
	return nil
}

func (l *lab) measureClaims(ctx context.Context, p plan, r *results.Report) (err error) {
	if len(p.tables) == 0 {
		return nil
	}
	l.say("claims in tables of %d records", p.tables)
	r.Claims, err = l.claims(ctx, p)
	return err
}

func (l *lab) measureRetention(ctx context.Context, p plan, r *results.Report) (err error) {
	if p.retention == 0 {
		return nil
	}
	l.say("expired records in a table of %d", p.retention)
	r.Retention, err = l.retention(ctx, p)
	return err
}

package main

import (
	"context"
	"time"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// cell is one setting in which all contenders are timed.
type cell struct {
	at      place
	workers int
	slice   time.Duration // the length of a turn
}

// cell measures whole rounds until limit has passed.
func (l *lab) cell(ctx context.Context, c cell, limit time.Duration) (results.Cell, error) {
	client, err := l.newClient(ctx, c.at, c.workers, nil)
	if err != nil {
		return results.Cell{}, err
	}
	defer client.close()
	f := newField(client.contenders(), c.workers)
	if err := f.warmUp(ctx); err != nil {
		return results.Cell{}, err
	}
	var rounds []round
	for start := time.Now(); len(rounds) == 0 || time.Since(start) < limit; {
		r, err := f.round(ctx, c.slice)
		if err != nil {
			return results.Cell{}, err
		}
		rounds = append(rounds, r)
	}
	measured := results.Cell{Network: c.at.Name, Workers: c.workers, Rounds: len(rounds)}
	for _, contender := range f.contenders {
		measured.Figures = append(measured.Figures, figuresOf(contender.Contender, rounds))
	}
	return measured, l.audit(ctx, f.effects, f.records)
}

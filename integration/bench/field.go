package main

import (
	"context"
	"math/rand/v2"
	"time"
)

// field gives turns to contenders and counts the rows that they report having written.
type field struct {
	contenders       []contender
	workers          int
	effects, records int
}

func newField(cs []contender, workers int) *field { return &field{contenders: cs, workers: workers} }

// round holds one turn of each contender, by name.
type round map[string]*stretch

// warmTurns is the number of unmeasured deliveries per worker, after which most connections have prepared every statement.
const warmTurns = 5

func (f *field) warmUp(ctx context.Context) error {
	for range warmTurns {
		if _, err := f.round(ctx, 0); err != nil {
			return err
		}
	}
	return nil
}

// round gives each contender one turn, in random order.
func (f *field) round(ctx context.Context, slice time.Duration) (round, error) {
	r := round{}
	for _, i := range rand.Perm(len(f.contenders)) {
		c := f.contenders[i]
		s, err := c.turn(ctx, source{}, f.workers, slice)
		if err != nil {
			return nil, err
		}
		f.count(c, s.tally)
		r[c.Name] = &s
	}
	return r, nil
}

func (f *field) count(c contender, t tally) {
	f.effects += t.processed
	if c.records() {
		f.records += t.processed
	}
}

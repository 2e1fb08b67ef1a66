package main

import (
	"context"
	"math/rand/v2"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// race gives each contender one turn in each round, in a new order.
func race(ctx context.Context, all []*contender, p plan) ([]results.PeerCost, error) {
	lanes := make([]*lane, len(all))
	for i, c := range all {
		defer c.rest()
		var err error
		if lanes[i], err = newLane(ctx, c, p); err != nil {
			return nil, err
		}
	}
	for range p.rounds {
		for _, i := range rand.Perm(len(lanes)) {
			if err := lanes[i].turn(ctx); err != nil {
				return nil, err
			}
		}
	}
	costs := make([]results.PeerCost, len(lanes))
	for i, l := range lanes {
		if err := l.audit(ctx); err != nil {
			return nil, err
		}
		costs[i] = l.cost(lanes[0])
	}
	return costs, nil
}

func (l *lane) cost(plain *lane) results.PeerCost {
	c := results.PeerCost{Contender: l.name, P50: results.Median(l.p50s), CPU: l.cpu.Summary(&plain.cpu)}
	if l != plain {
		c.Latency = results.Paired(l.p50s, plain.p50s)
	}
	return c
}

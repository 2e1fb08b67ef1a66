package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// claims fills the tables, all at once, and then claims in them in turns. It drops them again.
func (l *lab) claims(ctx context.Context, p plan) (all []results.Claims, err error) {
	var tables []*claimTable
	for _, records := range p.tables {
		tables = append(tables, newClaimTable(results.RandomIDs, records), newClaimTable(results.OrderedIDs, records))
	}
	defer func() {
		for _, t := range tables {
			if dropErr := l.exec(context.WithoutCancel(ctx), `DROP TABLE IF EXISTS `+t.name); err == nil {
				err = dropErr
			}
		}
	}()
	filling, fillCtx := errgroup.WithContext(ctx)
	for _, t := range tables {
		filling.Go(func() error { return t.make(fillCtx, l) })
	}
	if err := filling.Wait(); err != nil {
		return nil, err
	}
	pool, err := l.pool(ctx, loopback, 1, nil)
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	return l.claimPhases(ctx, p, tables, pool)
}

// claimPhases warms up, so that statements are prepared and the empty tables have pages, and measures both phases.
func (l *lab) claimPhases(ctx context.Context, p plan, tables []*claimTable, pool *pgxpool.Pool) ([]results.Claims, error) {
	if _, err := claimPhase(ctx, pool, tables, p.afterChkpnt); err != nil {
		return nil, err
	}
	if err := l.exec(ctx, `CHECKPOINT`); err != nil {
		return nil, fmt.Errorf("the role must be allowed to force a checkpoint: %w", err)
	}
	first, err := claimPhase(ctx, pool, tables, p.afterChkpnt)
	if err != nil {
		return nil, err
	}
	second, err := claimPhase(ctx, pool, tables, p.claims)
	for i := range second {
		second[i].Checkpoint = first[i].WALBytes
	}
	return second, err
}

func claimPhase(ctx context.Context, pool *pgxpool.Pool, tables []*claimTable, rounds int) ([]results.Claims, error) {
	runs := make([]claimRun, len(tables))
	for i, t := range tables {
		runs[i].table = t
	}
	for range rounds {
		for _, i := range rand.Perm(len(runs)) {
			if err := runs[i].claim(ctx, pool); err != nil {
				return nil, err
			}
		}
	}
	all := make([]results.Claims, len(runs))
	for i := range runs {
		all[i] = runs[i].figures()
	}
	return all, nil
}

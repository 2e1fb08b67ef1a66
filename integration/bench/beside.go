package main

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// beside lets deliveries go on while something else is done.
type beside struct {
	lab        *lab
	deliveries contender
	ids        source
}

const lookEvery = 5 * time.Millisecond

// run measures the deliveries alone and then while remove is at work.
func (b beside) run(ctx context.Context, quiet time.Duration, remove func(context.Context) (int64, error)) (results.Removal, error) {
	if _, err := b.deliveries.turn(ctx, b.ids, retentionWorkers, quiet/4); err != nil { // the warm-up
		return results.Removal{}, err
	}
	started, err := b.lab.walPosition(ctx)
	if err != nil {
		return results.Removal{}, err
	}
	before, err := b.deliveries.turn(ctx, b.ids, retentionWorkers, quiet)
	if err != nil {
		return results.Removal{}, err
	}
	middle, err := b.lab.walPosition(ctx)
	if err != nil {
		return results.Removal{}, err
	}
	r := results.Removal{Before: before.timing()}
	during, err := b.while(ctx, &r, remove)
	if err != nil {
		return r, err
	}
	ended, err := b.lab.walPosition(ctx)
	r.During = during.timing()
	delivery := float64(middle-started) / float64(len(before.times))
	r.WALBytes = (float64(ended-middle) - delivery*float64(len(during.times))) / float64(r.Deleted)
	return r, err
}

// while lets the workers deliver until remove has ended.
func (b beside) while(
	ctx context.Context, r *results.Removal, remove func(context.Context) (int64, error),
) (during stretch, err error) {
	var over atomic.Bool
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		defer over.Store(true)
		start := time.Now()
		r.Deleted, err = remove(ctx)
		r.Seconds = time.Since(start).Seconds()
		return err
	})
	group.Go(func() error { return b.watchLocks(ctx, &over, &r.LongestWait) })
	group.Go(func() (err error) {
		during, err = b.deliveries.together(ctx, retentionWorkers, func(ctx context.Context, s *stretch) error {
			for len(s.times) == 0 || !over.Load() {
				if err := b.deliveries.deliverTimed(ctx, b.ids.take(1), s); err != nil {
					return err
				}
			}
			return nil
		})
		return err
	})
	err = group.Wait()
	return during, err
}

// watchLocks keeps the longest wait for a lock.
func (b beside) watchLocks(ctx context.Context, over *atomic.Bool, longest *float64) error {
	for !over.Load() {
		var ms float64
		err := b.lab.own.QueryRow(ctx, `SELECT coalesce(max(extract(epoch FROM clock_timestamp() - waitstart)) * 1000, 0)::float8
FROM pg_locks WHERE NOT granted`).Scan(&ms)
		if err != nil {
			return err
		}
		*longest = max(*longest, ms)
		time.Sleep(lookEvery)
	}
	return nil
}

package redistx

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/internal/consume"
)

// maxBlock is how long a read waits at the server, and so how long an idle consumer takes to stop.
const maxBlock = 2 * time.Second

// fetch processes entries until parent ends or a request fails permanently.
func (c *consumer) fetch(parent context.Context) error {
	ctx, abort := context.WithCancelCause(parent)
	defer abort(nil)
	c.abort = abort
	var running sync.WaitGroup
	defer running.Wait()

	busy := make(chan struct{}, c.policy.Concurrency) // one element per entry in its first attempt
	var scan takeover
	for awaitRoom(ctx, busy) && c.policy.Admit(ctx) {
		// A reply that nobody reads would delay its entries by MinIdle and spend one of their deliveries.
		entries, err := c.next(context.WithoutCancel(ctx), &scan, cap(busy)-len(busy))
		for _, e := range entries {
			busy <- struct{}{}
			running.Go(func() {
				defer func() { <-busy }()
				c.policy.Process(ctx, consume.Receipt{Attempt: e.attempt, Attrs: []slog.Attr{slog.String("id", e.msg.ID)}}, e)
			})
		}
		c.policy.Fetched(ctx, c.observe(err))
	}
	if parent.Err() != nil {
		return nil
	}
	return context.Cause(ctx)
}

func awaitRoom(ctx context.Context, busy chan struct{}) bool {
	select {
	case busy <- struct{}{}:
		<-busy
		return true
	case <-ctx.Done():
		return false
	}
}

// next alternates between pending and new entries during a takeover pass, so that neither starves the other.
func (c *consumer) next(ctx context.Context, scan *takeover, count int) ([]*entry, error) {
	interval := c.cfg.MinIdle / passesPerMinIdle
	if time.Since(scan.finished) < interval || c.failedRecently() {
		return c.read(ctx, count, min(maxBlock, interval))
	}
	if scan.turn = !scan.turn; scan.turn {
		return c.takeOver(ctx, scan, count)
	}
	const noBlock = -1
	return c.read(ctx, count, noBlock)
}

// read returns new entries.
func (c *consumer) read(ctx context.Context, count int, block time.Duration) ([]*entry, error) {
	streams, err := bounded(ctx, func(ctx context.Context) ([]redis.XStream, error) {
		return c.client.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group: c.cfg.Group, Consumer: ownerWorker, Streams: []string{c.cfg.Stream, ">"}, Count: int64(count), Block: block,
		}).Result()
	})
	if err != nil && !errors.Is(err, redis.Nil) {
		return nil, err
	}
	var entries []*entry
	for _, stream := range streams {
		for _, msg := range stream.Messages {
			entries = append(entries, c.newEntry(msg, 1, ownerWorker))
		}
	}
	return entries, nil
}

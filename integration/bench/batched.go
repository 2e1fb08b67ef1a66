package main

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

func (c *client) pipeline(ctx context.Context, id string) (txidem.Outcome, error) {
	return c.guard.Pipeline(ctx, id, func(_ context.Context, b *pgx.Batch) error {
		b.Queue(insertEffect, id, cents)
		return nil
	})
}

func (c *client) wrapBatch() deliverMany {
	handle := txidem.WrapBatch(c.guard, func(id string) string { return id },
		func(ctx context.Context, tx pgx.Tx, fresh []string) error {
			return effects(ctx, tx, fresh)
		})
	return func(ctx context.Context, ids []string) (tally, error) {
		var all tally
		for _, r := range handle(ctx, ids) {
			got, err := one(r.Outcome, r.Err)
			if err != nil {
				return all, err
			}
			all.add(got)
		}
		return all, nil
	}
}

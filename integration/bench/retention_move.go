package main

import (
	"context"
	"fmt"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// moveName is the copy of a table of BabelQueue, which removes nothing: the records are those copied.
const moveName = "Move"

// moving copies a tenth of the records from a table of BabelQueue into one of txidem's own, beside deliveries that know both.
func (l *lab) moving(ctx context.Context, p plan) (results.Removal, error) {
	theirs := &migrations.Config{BabelQueue: true}
	cfg := txidem.Config{Consumer: consumer, Table: "bench_moved", Former: "babelqueue_idempotency"}
	for _, table := range []*migrations.Config{theirs, {Table: cfg.Table}} {
		if _, err := migrations.Apply(ctx, l.own, table); err != nil {
			return results.Removal{}, err
		}
	}
	err := l.exec(ctx, `INSERT INTO babelqueue_idempotency SELECT gen_random_uuid()::text, now(), NULL FROM generate_series(1, $1::int)`,
		p.retention/10)
	if err != nil {
		return results.Removal{}, fmt.Errorf("fill the table of BabelQueue: %w", err)
	}
	for _, settle := range []string{`VACUUM ANALYZE babelqueue_idempotency`, `CHECKPOINT`} {
		if err := l.exec(ctx, settle); err != nil {
			return results.Removal{}, err
		}
	}
	pool, err := l.pool(ctx, loopback, retentionWorkers+1, nil)
	if err != nil {
		return results.Removal{}, err
	}
	defer pool.Close()
	guard, err := txidem.New(pool, &cfg)
	if err != nil {
		return results.Removal{}, err
	}
	c := &client{pool: pool, guard: guard}
	b := beside{lab: l, deliveries: single(results.Wrap, c.process)}
	r, err := b.run(ctx, p.quiet, func(ctx context.Context) (int64, error) {
		result, err := guard.Move(ctx, txidem.MoveOptions{})
		return result.Copied, err
	})
	if err != nil {
		return r, err
	}
	return r, l.requireMoved(ctx, cfg.Table)
}

// requireMoved makes sure that no id was forgotten.
func (l *lab) requireMoved(ctx context.Context, table string) error {
	var forgotten int
	err := l.own.QueryRow(ctx, `SELECT count(*) FROM babelqueue_idempotency AS old
WHERE NOT EXISTS (SELECT FROM `+table+` AS new WHERE new.message_id = old.message_id)`).Scan(&forgotten)
	if err == nil && forgotten > 0 {
		err = fmt.Errorf("%d ids were forgotten by the move", forgotten)
	}
	return err
}

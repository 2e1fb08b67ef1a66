package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// scenario makes one call, and fails unless every message has the wanted outcome.
type scenario func(ids []string, want txidem.Outcome) error

func (s scenario) deliver(ids []string, batch int, want txidem.Outcome) error {
	for call := range slices.Chunk(ids, batch) {
		if err := s(call, want); err != nil {
			return err
		}
	}
	return nil
}

// setup also seeds the record table. On a nearly empty one, the server caches a sequential scan for a batch's lookup of
// duplicates, and autovacuum is off here, so no ANALYZE would replace that plan as the table grows.
const setup = `CREATE TABLE effects (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, cents bigint);
INSERT INTO txidem_messages (message_id, consumer, processed_at)
SELECT md5(n::text)::uuid::text, 'bench-consumer-' || n % 3 + 1, now() FROM generate_series(1, 5000) AS n;
ANALYZE txidem_messages`

func newScenarios(ctx context.Context, pool *pgxpool.Pool, db *sql.DB) (map[string]scenario, error) {
	_, migrateErr := migrations.Apply(ctx, pool, nil)
	_, createErr := pool.Exec(ctx, setup)
	plain, plainErr := txidem.New(pool, &txidem.Config{Consumer: "bench-consumer-1"})
	expiring, expiringErr := txidem.New(pool, &txidem.Config{Consumer: "bench-consumer-2", Retention: 30 * 24 * time.Hour})
	// Another retention gives this scenario statements of its own, so that no build gains from sharing warm ones.
	behind, behindErr := txidem.New(pool, &txidem.Config{Consumer: "bench-consumer-3", Retention: 31 * 24 * time.Hour})
	sentAt, anHourAgo := txidem.WithMessageTime(time.Now()), txidem.WithMessageTime(time.Now().Add(-time.Hour))
	return map[string]scenario{
		"Process":             single(func(id string) (txidem.Outcome, error) { return plain.Process(ctx, id, insert) }),
		"Pipeline":            single(func(id string) (txidem.Outcome, error) { return plain.Pipeline(ctx, id, queueInsert) }),
		"ProcessBatch of 100": batched(ctx, plain),
		"ClaimTx":             single(func(id string) (txidem.Outcome, error) { return claimTx(ctx, pool, plain, id) }),
		"RunSQL":              single(func(id string) (txidem.Outcome, error) { return txidem.RunSQL(ctx, db, nil, plain, id, insertSQL) }),

		"Process, recent message":   single(func(id string) (txidem.Outcome, error) { return expiring.Process(ctx, id, insert, sentAt) }),
		"Process, hour-old message": single(func(id string) (txidem.Outcome, error) { return behind.Process(ctx, id, insert, anHourAgo) }),
	}, errors.Join(migrateErr, createErr, plainErr, expiringErr, behindErr)
}

func single(call func(id string) (txidem.Outcome, error)) scenario {
	return func(ids []string, want txidem.Outcome) error {
		got, err := call(ids[0])
		return expect(ids[0], got, want, err)
	}
}

func batched(ctx context.Context, g *txidem.Guard) scenario {
	return func(ids []string, want txidem.Outcome) error {
		for i, r := range g.ProcessBatch(ctx, ids, insertMany) {
			if err := expect(ids[i], r.Outcome, want, r.Err); err != nil {
				return err
			}
		}
		return nil
	}
}

func expect(id string, got, want txidem.Outcome, err error) error {
	if got != want || err != nil {
		return errors.Join(fmt.Errorf("message %s: got %v, want %v", id, got, want), err)
	}
	return nil
}

func claimTx(ctx context.Context, pool *pgxpool.Pool, g *txidem.Guard, id string) (outcome txidem.Outcome, err error) {
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if outcome, err = g.ClaimTx(ctx, tx, id); err != nil || outcome == txidem.Duplicate {
			return err
		}
		outcome = txidem.Processed
		return insert(ctx, tx)
	})
	return outcome, err
}

const insertEffect = `INSERT INTO effects (cents) VALUES ($1)`

func insert(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, insertEffect, 500)
	return err
}

func queueInsert(_ context.Context, b *pgx.Batch) error {
	b.Queue(insertEffect, 500)
	return nil
}

func insertSQL(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, insertEffect, 500)
	return err
}

func insertMany(ctx context.Context, tx pgx.Tx, fresh []int) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (cents) SELECT 500 FROM generate_series(1, $1::int)`, len(fresh))
	return err
}

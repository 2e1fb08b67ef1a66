// Command probe delivers messages and reports what they cost. It is built against a release and against the working tree, so
// it may only use what both have. Its argument is the DSN of an empty database.
//
// Each input line is "scenario count". The probe delivers count new messages and then their duplicates, and prints a line for
// each half: the round trips, WAL bytes, CPU microseconds and elapsed microseconds per delivery.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func main() {
	if err := run(context.Background(), os.Args[1]); !errors.Is(err, io.EOF) {
		log.Fatal(err)
	}
}

func run(ctx context.Context, dsn string) error {
	m, err := newMeter(ctx, dsn)
	if err != nil {
		return err
	}
	defer m.pool.Close()
	scenarios, err := newScenarios(ctx, m.pool)
	if err != nil {
		return err
	}
	for sent, count := 0, 0; ; sent += count {
		var name string
		if _, err := fmt.Scanln(&name, &count); err != nil {
			return err
		}
		ids := messageIDs(sent, count)
		for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
			if err := m.report(ctx, count, func() error { return scenarios[name].deliver(ids, want) }); err != nil {
				return err
			}
		}
	}
}

// messageIDs returns the same unordered UUIDs in every probe, so that their indexes grow alike.
func messageIDs(first, count int) []string {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = uuid.NewSHA1(uuid.Nil, fmt.Append(nil, first+i)).String()
	}
	return ids
}

type scenario func(id string) (txidem.Outcome, error)

func (s scenario) deliver(ids []string, want txidem.Outcome) error {
	for _, id := range ids {
		if got, err := s(id); got != want || err != nil {
			return errors.Join(fmt.Errorf("message %s: got %v, want %v", id, got, want), err)
		}
	}
	return nil
}

func newScenarios(ctx context.Context, pool *pgxpool.Pool) (map[string]scenario, error) {
	_, migrateErr := migrations.Apply(ctx, pool, nil)
	_, createErr := pool.Exec(ctx, `CREATE TABLE effects (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, cents bigint)`)
	plain, plainErr := txidem.New(pool, &txidem.Config{Consumer: "bench-consumer-1"})
	expiring, expiringErr := txidem.New(pool, &txidem.Config{Consumer: "bench-consumer-2", Retention: 30 * 24 * time.Hour})
	// Another retention gives this scenario statements of its own, so that no build gains from sharing warm ones.
	behind, behindErr := txidem.New(pool, &txidem.Config{Consumer: "bench-consumer-3", Retention: 31 * 24 * time.Hour})
	sentAt, anHourAgo := txidem.WithMessageTime(time.Now()), txidem.WithMessageTime(time.Now().Add(-time.Hour))
	return map[string]scenario{
		"Process":           func(id string) (txidem.Outcome, error) { return plain.Process(ctx, id, insert) },
		"Pipeline":          func(id string) (txidem.Outcome, error) { return plain.Pipeline(ctx, id, queueInsert) },
		"Process+retention": func(id string) (txidem.Outcome, error) { return expiring.Process(ctx, id, insert, sentAt) },
		"Process+backlog":   func(id string) (txidem.Outcome, error) { return behind.Process(ctx, id, insert, anHourAgo) },
	}, errors.Join(migrateErr, createErr, plainErr, expiringErr, behindErr)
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

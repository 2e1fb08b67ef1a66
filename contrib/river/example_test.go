package rivertx_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	rivertx "github.com/txidem/txidem-go/contrib/river"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// Charge is the incoming message.
type Charge struct {
	ID    string `json:"id"`
	Cents int    `json:"cents"`
}

func (Charge) Kind() string { return "charge" }

func (c Charge) MessageID() string { return c.ID }

// Receipt is the outgoing message for a charge.
type Receipt struct {
	Charge string `json:"charge"`
}

func (Receipt) Kind() string { return "receipt" }

func (r Receipt) MessageID() string { return r.Charge }

type ChargeWorker struct {
	river.WorkerDefaults[Charge]
}

func (w *ChargeWorker) Work(ctx context.Context, tx pgx.Tx, job *river.Job[Charge]) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges (id, cents) VALUES ($1, $2)`, job.Args.ID, job.Args.Cents)
	if err != nil {
		return err
	}
	// Transactional outbox: the receipt commits or rolls back with the charge.
	_, err = river.ClientFromContext[pgx.Tx](ctx).InsertTx(ctx, tx, Receipt{Charge: job.Args.ID}, nil)
	return err
}

type ReceiptWorker struct {
	river.WorkerDefaults[Receipt]
}

func (w *ReceiptWorker) Work(ctx context.Context, tx pgx.Tx, job *river.Job[Receipt]) error {
	_, err := tx.Exec(ctx, `INSERT INTO receipts (charge) VALUES ($1)`, job.Args.Charge)
	return err
}

// newGuard creates the guard for one job kind.
func newGuard(ctx context.Context, pool *pgxpool.Pool, consumer string) (*txidem.Guard, error) {
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer:  consumer,
		RequireID: true,
		Retention: 60 * 24 * time.Hour,
		Floor: txidem.RetentionFloor{
			Redelivery:    23 * 24 * time.Hour, // covers River's 25 attempts
			LongestOutage: 7 * 24 * time.Hour,
		},
	})
	if err != nil {
		return nil, err
	}
	return guard, guard.Check(ctx)
}

// newClient creates a River client with both workers.
func newClient(ctx context.Context, pool *pgxpool.Pool) (*river.Client[pgx.Tx], error) {
	ledger, err := newGuard(ctx, pool, "ledger")
	if err != nil {
		return nil, err
	}
	printer, err := newGuard(ctx, pool, "printer")
	if err != nil {
		return nil, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, rivertx.Wrap(ledger, Charge.MessageID, &ChargeWorker{}))
	river.AddWorker(workers, rivertx.Wrap(printer, Receipt.MessageID, &ReceiptWorker{}))
	return river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues:               map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 10}},
		Workers:              workers,
		RescueStuckJobsAfter: 2 * time.Minute, // how long a crashed worker's job waits
	})
}

// migrate creates the tables of txidem, River and the workers.
func migrate(ctx context.Context, pool *pgxpool.Pool) error {
	if _, err := migrations.Apply(ctx, pool, nil); err != nil {
		return err
	}
	tables, err := rivermigrate.New(riverpgxv5.New(pool), nil)
	if err != nil {
		return err
	}
	if _, err := tables.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return err
	}
	_, err = pool.Exec(ctx, `CREATE TABLE charges (id text, cents int); CREATE TABLE receipts (charge text)`)
	return err
}

// A charge that is sent twice is booked once, and has one receipt.
func Example() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv(dsnVariable))
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	if err := migrate(ctx, pool); err != nil {
		log.Fatal(err)
	}
	client, err := newClient(ctx, pool)
	if err != nil {
		log.Fatal(err)
	}
	completed, unsubscribe := client.Subscribe(river.EventKindJobCompleted)
	defer unsubscribe()
	if err := client.Start(ctx); err != nil {
		log.Fatal(err)
	}
	for range 2 {
		if _, err := client.Insert(ctx, Charge{ID: "c1", Cents: 500}, nil); err != nil {
			log.Fatal(err)
		}
	}
	for range 3 { // both charges, and the receipt
		<-completed
	}
	if err := client.Stop(ctx); err != nil {
		log.Fatal(err)
	}
	var charges, receipts int
	err = pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM charges), (SELECT count(*) FROM receipts)`).Scan(&charges, &receipts)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d charge, %d receipt\n", charges, receipts)
	// Output: 1 charge, 1 receipt
}

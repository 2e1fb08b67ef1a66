package txidemotel_test

import (
	"context"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/propagation"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Charge is the message of the example, and subscribe is the broker's client.
type Charge struct{ ID string }

func (c Charge) MessageID() string { return c.ID }

func charge(context.Context, pgx.Tx, Charge) error { return nil }

func subscribe(func(ctx context.Context, c Charge, headers map[string]string) error) {}

var pool *pgxpool.Pool

func Example() {
	telemetry, err := txidemotel.New(txidemotel.Config{})
	if err != nil {
		log.Fatal(err)
	}
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer: "ledger",
		Observer: telemetry.Observer, Tracer: telemetry.Tracer,
		Retention: 30 * 24 * time.Hour,
	})
	if err != nil {
		log.Fatal(err)
	}
	handle := txidem.Wrap(guard, Charge.MessageID, charge)
	subscribe(func(ctx context.Context, c Charge, headers map[string]string) error {
		return handle(telemetry.From(ctx, propagation.MapCarrier(headers)), c)
	})
	_ = guard.RunSweeper(context.Background(), time.Hour, txidem.SweepOptions{Report: telemetry.Sweeps("ledger")})
}

func ExampleTelemetry_WatchDeadLetters() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	telemetry, err := txidemotel.New(txidemotel.Config{})
	if err != nil {
		log.Print(err)
		return
	}
	store, err := deadletter.New(pool, &deadletter.Config{Consumer: "ledger"})
	if err != nil {
		log.Print(err)
		return
	}
	go func() {
		if err := telemetry.WatchDeadLetters(ctx, store, time.Minute); err != nil {
			log.Print(err)
		}
	}()
	// Run the consumer, with store as its DeadLetterStore.
}

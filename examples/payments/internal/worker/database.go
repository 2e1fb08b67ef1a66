package worker

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// openPool connects to the run's schema. One connection is enough for one message at a time, and for the store.
func openPool(ctx context.Context, cfg Config, tracer pgx.QueryTracer) (*pgxpool.Pool, error) {
	pc, err := pgxpool.ParseConfig(cfg.DSN)
	if err != nil {
		return nil, err
	}
	pc.MaxConns = 1
	pc.ConnConfig.RuntimeParams["search_path"] = cfg.Schema
	pc.ConnConfig.Tracer = tracer
	return pgxpool.NewWithConfig(ctx, pc)
}

// The consumers: each message counts once for the charge and once for the receipt.
const (
	Ledger   = "ledger"
	Receipts = "receipts"
)

// Retention is how long a message makes a duplicate: longer than anybody replays a queue by mistake.
const Retention = 30 * 24 * time.Hour

// inFlightWait is short, so that a worker does not wait for long for a copy whose worker was killed.
const inFlightWait = time.Second

// NewGuard makes a guard of the worker and has it check that table and server are fit for the promise.
func NewGuard(ctx context.Context, pool *pgxpool.Pool, schema, consumer string) (*txidem.Guard, error) {
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer:     consumer,
		Schema:       schema,
		InFlightWait: inFlightWait,
		RequireID:    true,
		Retention:    Retention,
	})
	if err != nil {
		return nil, err
	}
	return guard, guard.Check(ctx)
}

// NewStore returns the store for the dead letters of a run.
func NewStore(pool *pgxpool.Pool, schema string) (*deadletter.Store, error) {
	return deadletter.New(pool, &deadletter.Config{Consumer: Ledger, Schema: schema})
}

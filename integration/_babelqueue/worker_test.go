package babelqueue_test

import (
	"context"
	"os"
	"testing"
	"time"

	babelqueue "github.com/babelqueue/babelqueue-go"
	bqredis "github.com/babelqueue/babelqueue-go/redis"
	"github.com/jackc/pgx/v5/pgxpool"
	"txidem.test/babelqueue/orders"

	"github.com/txidem/txidem-go/integration/harness/child"
)

// These make this test binary a worker of the example, on that database and that Redis.
const (
	envDSN   = "BABELQUEUE_WORKER_DSN"
	envRedis = "BABELQUEUE_WORKER_REDIS"
)

// workIfAsked is the life of a worker, and returns in any other process.
func workIfAsked() {
	if os.Getenv(envDSN) != "" {
		child.Work(func() error { return work(os.Getenv(envDSN), os.Getenv(envRedis)) })
	}
}

// killWorkers has three workers at work, until so many have been killed.
func killWorkers(t *testing.T, kills int, dsn, redis string) {
	t.Helper()
	child.KillWorkers(t, 3, kills, time.Second, envDSN+"="+dsn, envRedis+"="+redis)
}

// work consumes both queues, and sends what the outbox holds.
func work(dsn, redis string) error {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, dsn)
	if err != nil {
		return err
	}
	transport, err := bqredis.New(redis)
	if err != nil {
		return err
	}
	app, err := orders.New(pool, transport)
	if err != nil {
		return err
	}
	for _, queue := range []string{orders.Queue, orders.InvoicesQueue} {
		go func() { panic(app.Consume(ctx, queue)) }()
	}
	go relay(ctx, pool, transport)
	return nil
}

func relay(ctx context.Context, pool *pgxpool.Pool, transport babelqueue.Transport) {
	for {
		if _, err := orders.Relay(ctx, pool, transport); err != nil {
			panic(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

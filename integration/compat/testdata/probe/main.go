// Probe uses the library as an application does and prints what it observes, one fact per line. It prints no error texts.
//
//	probe [flags] migrate         create or upgrade the table
//	probe [flags] deliver PREFIX  deliver a fixed set of messages whose ids start with PREFIX
//	probe [flags] behavior        call every entry point on an empty database
package main

import (
	"context"
	"database/sql"
	"flag"
	"log"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const (
	consumer  = "Ledger: ü"
	retention = 7 * 24 * time.Hour
)

type app struct {
	pool        *pgxpool.Pool
	db          *sql.DB
	store       string
	redis       string
	messageTime time.Time
}

func main() {
	var a app
	dsn := flag.String("dsn", "", "PostgreSQL connection string")
	flag.StringVar(&a.store, "store", "plain", "plain, partitioned, babelqueue, distributed or redis")
	flag.StringVar(&a.redis, "redis", "", "address of the Redis server")
	flag.TextVar(&a.messageTime, "message-time", time.Now(), "time of the messages in a partitioned table")
	flag.Parse()

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	a.pool = must(pgxpool.New(ctx, *dsn))
	a.db = stdlib.OpenDBFromPool(a.pool)
	switch flag.Arg(0) {
	case "migrate":
		a.migrate(ctx)
	case "deliver":
		a.deliver(ctx, flag.Arg(1))
	case "behavior":
		a.behavior(ctx)
	default:
		log.Panicf("unknown command %q", flag.Arg(0))
	}
}

func (a app) configs() (txidem.Config, migrations.Config) {
	guard, table := txidem.Config{Consumer: consumer, Retention: retention}, migrations.Config{}
	switch a.store {
	case "partitioned":
		guard.Layout, table.PartitionBy = txidem.LayoutPartitioned, migrations.Week
		guard.MessageTime = func(string) (time.Time, bool) { return a.messageTime, true }
	case "babelqueue":
		guard.Layout, table.BabelQueue, table.Table = txidem.LayoutBabelQueue, true, "babelqueue_idempotency"
	case "distributed": // the statements for Citus also run on an ordinary table
		guard.Layout = txidem.LayoutDistributed
	}
	return guard, table
}

func (a app) guard(changes ...func(*txidem.Config)) *txidem.Guard {
	config, _ := a.configs()
	for _, change := range changes {
		change(&config)
	}
	return must(txidem.New(a.pool, &config))
}

func (a app) migrate(ctx context.Context) {
	_, table := a.configs()
	must(migrations.Apply(ctx, a.pool, &table))
	if table.PartitionBy != 0 {
		options := migrations.MaintainOptions{Retention: map[string]time.Duration{consumer: retention}}
		must(migrations.Maintain(ctx, a.pool, &table, options))
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// Firstprobe writes and reads records using only the API of the first release. See ../probe for its commands, migrate and deliver.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func main() {
	dsn := flag.String("dsn", "", "PostgreSQL connection string")
	flag.String("store", "plain", "ignored: the first release has one layout")
	flag.Parse()
	if err := run(context.Background(), *dsn); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, dsn string) error {
	pool, err := pgxpool.New(ctx, dsn)
	if err != nil {
		return err
	}
	if flag.Arg(0) == "migrate" {
		_, err := migrations.Apply(ctx, pool, nil)
		return err
	}
	g, err := txidem.New(pool, &txidem.Config{Consumer: "Ledger ü"})
	if err != nil {
		return err
	}
	prefix := flag.Arg(1)
	return errors.Join(g.Check(ctx), deliver(ctx, g, prefix), pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		outcome, err := g.ClaimTx(ctx, tx, prefix+"ClaimTx")
		fmt.Printf("ClaimTx\tduplicate=%t\n", outcome == txidem.Duplicate) // a new claim was Processed then and is Claimed now
		return err
	}))
}

func deliver(ctx context.Context, g *txidem.Guard, prefix string) error {
	calls := 0
	id := func(name string) string { return prefix + name + strings.Repeat(" Ü'", 240) }
	batch := txidem.WrapBatch(g, id, func(context.Context, pgx.Tx, []string) error { calls++; return nil })
	for name, handle := range map[string]func(context.Context, string) error{
		"Wrap":      txidem.Wrap(g, id, func(context.Context, pgx.Tx, string) error { calls++; return nil }),
		"WrapSeen":  txidem.WrapSeen(g, id, func(context.Context, string) error { calls++; return nil }),
		"WrapBatch": func(ctx context.Context, name string) error { return batch(ctx, []string{name})[0].Err },
	} {
		calls = 0
		if err := handle(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Printf("%s\tcalls=%d\n", name, calls)
	}
	outcome, err := g.Pipeline(ctx, id("Pipeline"), func(context.Context, *pgx.Batch) error { return nil })
	fmt.Printf("Pipeline\t%s\n", outcome)
	return err
}

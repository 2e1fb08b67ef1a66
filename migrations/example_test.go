package migrations_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/migrations"
)

// Every instance calls Apply at startup. Only the first call changes the schema.
func ExampleApply() {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, os.Getenv(dsnVariable))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, "DROP SCHEMA IF EXISTS shop CASCADE; CREATE SCHEMA shop")
	if err != nil {
		log.Fatal(err)
	}

	for range 2 {
		report, err := migrations.Apply(ctx, conn, &migrations.Config{Schema: "shop"})
		fmt.Println(report, err)
	}
	// Output:
	// txidem schema migrated from version 0 to 4 <nil>
	// txidem schema is at version 4: nothing to do <nil>
}

// Create a table with daily partitions. Every instance runs this at startup, before it consumes messages.
func ExampleMaintain() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv(dsnVariable))
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	_, err = pool.Exec(ctx, "DROP SCHEMA IF EXISTS depot CASCADE; CREATE SCHEMA depot")
	if err != nil {
		log.Fatal(err)
	}

	cfg := &migrations.Config{Schema: "depot", PartitionBy: migrations.Day}
	if _, err := migrations.Apply(ctx, pool, cfg); err != nil {
		log.Fatal(err)
	}
	o := migrations.MaintainOptions{Retention: map[string]time.Duration{
		"ledger": 30 * 24 * time.Hour,
		"email":  7 * 24 * time.Hour,
	}}
	report, err := migrations.Maintain(ctx, pool, cfg, o)
	fmt.Println(len(report.Created) >= 45, report.Dropped, err)
	// Then keep maintenance running: go migrations.RunMaintainer(ctx, pool, cfg, time.Hour, o)

	// Output: true [] <nil>
}

// Generate migration files for goose.
func ExampleSQL() {
	steps, err := migrations.SQL(&migrations.Config{Schema: "shop", Table: "processed"})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, m := range steps {
		file := fmt.Sprintf("%05d_%s.sql", m.Version, m.Name)
		content := "-- +goose Up\n" + m.Up + "\n-- +goose Down\n" + m.Down
		fmt.Println(file, strings.Contains(content, `"shop"."processed`))
	}
	// Output:
	// 00001_messages.sql true
	// 00002_no_length_checks.sql true
	// 00003_leases.sql true
	// 00004_horizon.sql true
}

// An invalid table name is rejected before any SQL is sent.
func ExampleConfigError() {
	_, err := migrations.SQL(&migrations.Config{Table: "two\nlines"})
	fmt.Println(err)
	// Output: migrations: Table "two\nlines" has a control character
}

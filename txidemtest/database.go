package txidemtest

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/migrations"
)

const (
	databaseLimit = 30 * time.Second // for making a database, and for dropping it
	closeLimit    = 5 * time.Second  // for the test's connections to be given back when it has ended
)

// NewDatabase creates a database for the test, runs [migrations.Apply] in it with cfg, and returns a pool connected to it.
// dsn is a pgx connection string for a role with CREATEDB. Settings that it omits come from PGHOST and the other PG
// variables.
//
// The database is dropped when the test ends. If the test failed, the database is kept for inspection and its name is
// logged. NewDatabase is safe to call from parallel tests. An error fails the test immediately.
func NewDatabase(tb testing.TB, dsn string, cfg *migrations.Config) *pgxpool.Pool {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), databaseLimit)
	defer cancel()
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		tb.Fatalf("txidemtest.NewDatabase: %v", err)
	}
	server := config.ConnConfig.Copy()
	name := "txidemtest_" + strings.ToLower(rand.Text()[:16])
	if err := once(ctx, server, `CREATE DATABASE `+name); err != nil {
		tb.Fatalf("txidemtest.NewDatabase: create a database: %v", err)
	}
	tb.Cleanup(func() { dropDatabase(tb, server, name) })
	config.ConnConfig.Database = name
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		tb.Fatalf("txidemtest.NewDatabase: %v", err)
	}
	tb.Cleanup(func() { closePool(tb, pool) })
	if _, err := migrations.Apply(ctx, pool, cfg); err != nil {
		tb.Fatalf("txidemtest.NewDatabase: %v", err)
	}
	return pool
}

// once runs a statement on a connection of its own.
func once(ctx context.Context, server *pgx.ConnConfig, statement string) error {
	conn, err := pgx.ConnectConfig(ctx, server)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	_, err = conn.Exec(ctx, statement)
	return err
}

func dropDatabase(tb testing.TB, server *pgx.ConnConfig, name string) {
	tb.Helper()
	if tb.Failed() {
		tb.Logf("txidemtest: database %s on %s is kept for inspection; drop it when you are done", name, server.Host)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), databaseLimit) // tb's own has ended
	defer cancel()
	if err := once(ctx, server, `DROP DATABASE IF EXISTS `+name+` WITH (FORCE)`); err != nil {
		tb.Errorf("txidemtest: drop the test's database %s: %v", name, err)
	}
}

// closePool does not wait for ever for a connection that was not given back.
func closePool(tb testing.TB, pool *pgxpool.Pool) {
	tb.Helper()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		pool.Close()
	}()
	select {
	case <-closed:
	case <-time.After(closeLimit):
		tb.Errorf("txidemtest: connections not released to the pool: %d; close all rows and transactions "+
			"before the test ends", pool.Stat().AcquiredConns())
	}
}

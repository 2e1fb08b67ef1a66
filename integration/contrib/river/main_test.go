package river

import (
	"context"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	if dsn := os.Getenv(envDSN); dsn != "" {
		child.Work(func() error { return work(dsn) })
	}
	testdb.Main(m, testdb.Config{Setup: setup})
}

// setup makes what every test's database has.
func setup(ctx context.Context, conn *pgx.Conn) error {
	if err := migrateRiver(ctx, conn); err != nil {
		return err
	}
	return testdb.Migrated(`
		CREATE TABLE charges (message text, cents int);
		CREATE TABLE receipts (charge text);
		CREATE TABLE calls (job bigint, began timestamptz DEFAULT clock_timestamp())`)(ctx, conn)
}

// migrateRiver makes River's tables, which needs a pool.
func migrateRiver(ctx context.Context, conn *pgx.Conn) error {
	pool, err := pgxpool.New(ctx, conn.Config().ConnString())
	if err != nil {
		return err
	}
	defer pool.Close()
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), nil)
	if err != nil {
		return err
	}
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	return err
}

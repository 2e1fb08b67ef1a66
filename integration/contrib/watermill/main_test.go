package watermill

import (
	"os"
	"testing"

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
var setup = testdb.Migrated(`
	CREATE TABLE charges (message text, part int);
	CREATE TABLE receipts (charge text);
	CREATE TABLE deliveries (message text, failed boolean, ended boolean, took interval)`)

package http

import (
	"os"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	if dsn := os.Getenv(envDSN); dsn != "" {
		victim(dsn, os.Getenv(envPoint))
	}
	testdb.Main(m, testdb.Config{Setup: setup})
}

// setup makes what every test's database has. A parent that does not exist is refused by COMMIT, and not before.
var setup = testdb.Migrated(`
	CREATE TABLE charges (
		id     int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		cents  int,
		parent int REFERENCES charges DEFERRABLE INITIALLY DEFERRED
	)`)

package brokers

import (
	"os"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	if name := os.Getenv(envBroker); name != "" {
		os.Exit(work(name, os.Getenv(envAddress), os.Getenv(envDSN), version(os.Getenv(envVersion))))
	}
	testdb.Main(m, testdb.Config{Setup: setup})
}

var setup = testdb.Migrated(`
	CREATE TABLE effects (message int, worker int);
	CREATE TABLE calls (
		id      int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		message int,
		copy    int,
		worker  int, -- its process
		began   timestamptz DEFAULT clock_timestamp(),
		ended   timestamptz, -- NULL for one that was killed
		action  text
	);
	CREATE INDEX ON calls (message);
	CREATE INDEX ON calls (copy, id);
	CREATE TABLE kills (
		worker int, -- its process, NULL for the broker
		began  timestamptz,
		ended  timestamptz
	);`)

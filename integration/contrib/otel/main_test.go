package otel

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Setup: testdb.Migrated(`CREATE TABLE charges (account text, cents int)`)})
}

package test

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Setup: testdb.Migrated("")})
}

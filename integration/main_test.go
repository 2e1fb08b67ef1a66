package integration

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Setup: setup})
}

// setup makes what every test's database has: the record table and the business table.
var setup = testdb.Migrated(`CREATE TABLE biz (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v text)`)

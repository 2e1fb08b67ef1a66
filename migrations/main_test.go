package migrations_test

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// dsnVariable names the database that ExampleApply and ExampleMaintain run in. They drop and make tables there.
const dsnVariable = "TXIDEM_EXAMPLE_DSN"

// TestMain leaves out the examples that need a server where there is none. The suite in integration runs them.
func TestMain(m *testing.M) {
	flag.Parse()
	if skip := flag.Lookup("test.skip").Value; os.Getenv(dsnVariable) == "" && skip.String() == "" {
		fmt.Println("migrations: integration/docs runs the database examples; to run them here, name an empty database in " + dsnVariable)
		_ = skip.Set("^Example(Apply|Maintain)$")
	}
	os.Exit(m.Run())
}

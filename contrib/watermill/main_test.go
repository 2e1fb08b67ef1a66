package watermilltx_test

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// dsnVariable names the database that the example runs in, which has to be empty.
const dsnVariable = "TXIDEM_EXAMPLE_DSN"

// TestMain leaves out the example where there is no server for it. The tests in the folder test run it on their own.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(dsnVariable) == "" {
		fmt.Println("watermilltx: make test/watermill runs the example; to run it here, name an empty database in " + dsnVariable)
		_ = flag.Set("test.skip", "^Example") // there are no other tests
	}
	os.Exit(m.Run())
}

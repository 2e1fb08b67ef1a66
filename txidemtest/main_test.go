package txidemtest_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

// dsnVariable names the server that the examples make their databases on.
const dsnVariable = "TXIDEM_EXAMPLE_DSN"

// TestMain leaves out the examples where there is no server for them. The suite in integration runs them.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(dsnVariable) == "" {
		fmt.Println("txidemtest: integration/docs runs the database examples; to run them here, name an empty database in " + dsnVariable)
		skip := flag.Lookup("test.skip").Value
		_ = skip.Set(strings.TrimPrefix(skip.String()+"|^Example", "|"))
	}
	os.Exit(m.Run())
}

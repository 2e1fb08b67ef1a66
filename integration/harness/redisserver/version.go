package redisserver

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/conda"
	"github.com/txidem/txidem-go/integration/harness/need"
)

// DefaultPackage is the conda-forge package that tests run.
const DefaultPackage = "redis-server=8.8"

// selected returns the path of the server that TXIDEM_REDIS selects. Valkey's package also provides redis-server.
func selected(tb testing.TB) string {
	tb.Helper()
	choice := os.Getenv("TXIDEM_REDIS")
	if choice == "system" {
		return need.Program(tb, program, "redis-server")
	}
	prefix, err := conda.Install(tb.Context(), cmp.Or(choice, DefaultPackage))
	if choice == "" && errors.Is(err, conda.ErrNoMicromamba) {
		tb.Logf("using the redis-server on PATH: %v", err)
		return need.Program(tb, program, "redis-server")
	}
	require.NoError(tb, err, "TXIDEM_REDIS=%s", choice)
	return filepath.Join(prefix, "bin", program)
}

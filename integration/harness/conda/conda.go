// Package conda installs conda-forge packages into the shared cache with micromamba.
package conda

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/cache"
)

// ErrNoMicromamba means that the packages are not cached and cannot be installed.
var ErrNoMicromamba = errors.New("micromamba is not on PATH: install it to get servers from conda-forge")

// Install returns the prefix of an environment with these packages, such as "redis-server=8.8". Programs are in its bin folder.
func Install(ctx context.Context, specs ...string) (string, error) {
	name := "conda-" + strings.NewReplacer("=", "-", "/", "-").Replace(strings.Join(specs, "-"))
	return cache.Install(ctx, name, func(prefix string) error {
		args := append([]string{"create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge"}, specs...)
		output, err := exec.CommandContext(ctx, "micromamba", args...).CombinedOutput()
		switch {
		case errors.Is(err, exec.ErrNotFound):
			return ErrNoMicromamba
		case err != nil:
			return fmt.Errorf("micromamba: %w\n%s", err, output)
		default:
			return nil
		}
	})
}

// Need is Install for a test. It skips the test on [ErrNoMicromamba] and fails it on any other error.
func Need(tb testing.TB, specs ...string) string {
	tb.Helper()
	prefix, err := Install(tb.Context(), specs...)
	if errors.Is(err, ErrNoMicromamba) {
		tb.Skip(err)
	}
	require.NoError(tb, err)
	return prefix
}

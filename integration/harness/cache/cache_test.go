//go:build unix

package cache_test

import (
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/cache"
)

func TestConcurrentCallersReplaceAFailedInstallationOnce(t *testing.T) {
	t.Setenv("CACHE", t.TempDir())
	_, err := cache.Install(t.Context(), "server-1", func(folder string) error {
		require.NoError(t, os.Mkdir(folder, 0o700))
		return assert.AnError
	})
	require.ErrorIs(t, err, assert.AnError)

	var installs atomic.Int32
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			folder, err := cache.Install(t.Context(), "server-1", func(folder string) error {
				installs.Add(1)
				return os.Mkdir(folder, 0o700)
			})
			assert.NoError(t, err)
			assert.DirExists(t, folder)
		})
	}
	callers.Wait()
	require.EqualValues(t, 1, installs.Load())
}

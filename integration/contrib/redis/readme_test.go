package redis

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The README shows the example, which compiles.
func TestReadme(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../../contrib/redis/README.md")
	require.NoError(t, err)
	example, err := os.ReadFile("../../../contrib/redis/example_test.go")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?ms)^```go\n(.*?)^```$").FindAllSubmatch(readme, -1)
	require.Len(t, blocks, 1)
	require.Contains(t, string(example), string(blocks[0][1]))
}

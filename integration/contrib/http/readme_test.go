package http

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

// The program of the README compiles.
func TestReadmeCompiles(t *testing.T) {
	t.Parallel()
	blocks := readme.Blocks(t, "../../../contrib/http/README.md", "go")
	require.Len(t, blocks, 1)
	readme.RequireCompiles(t, blocks[0].Code)
}

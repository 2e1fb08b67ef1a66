// Package readme finds out whether the code that a README shows compiles, and whether the examples run.
package readme

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Block is a code block of a README.
type Block struct {
	Kind string // what stands behind the backquotes, such as "go" or "diff"
	Code string
}

var codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")

// Blocks returns the code blocks of a README that are of one of the kinds. It fails t when there are none.
func Blocks(t *testing.T, file string, kinds ...string) []Block {
	t.Helper()
	var blocks []Block
	for _, found := range codeBlock.FindAllStringSubmatch(Read(t, file), -1) {
		if slices.Contains(kinds, found[1]) {
			blocks = append(blocks, Block{Kind: found[1], Code: found[2]})
		}
	}
	require.NotEmpty(t, blocks, "%s has no block of the kinds %v", file, kinds)
	return blocks
}

// Sides returns the code before and after a diff.
func (b Block) Sides() (before, after string) {
	for line := range strings.Lines(b.Code) {
		rest := line[1:]
		if line[0] != '+' {
			before += rest
		}
		if line[0] != '-' {
			after += rest
		}
	}
	return before, after
}

// RequireIn fails t unless the blocks are in one of the examples, which compile: Go as it stands, and each line that a diff keeps
// or adds.
func RequireIn(t *testing.T, blocks []Block, examples ...string) {
	t.Helper()
	var compiled string
	for _, example := range examples {
		compiled += Read(t, example)
	}
	for _, block := range blocks {
		if block.Kind == "go" {
			require.Contains(t, compiled, block.Code)
			continue
		}
		_, after := block.Sides()
		for line := range strings.Lines(after) {
			require.Contains(t, compiled, line)
		}
	}
}

// Read returns the text of a file.
func Read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}

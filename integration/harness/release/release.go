// Package release extracts commits from the repository's git history and builds programs against them or the working tree.
package release

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Tree is one version of the repository on disk, with a go.work at its root. It is safe for concurrent use.
type Tree struct {
	Dir string
}

// WorkingTree returns the checkout that the test runs in, including uncommitted changes.
func WorkingTree(tb testing.TB) Tree {
	tb.Helper()
	out, err := exec.Command("git", "rev-parse", "--show-toplevel").CombinedOutput()
	require.NoError(tb, err, "this test builds earlier releases: install git and run it in a full clone\n%s", out)
	return Tree{Dir: strings.TrimSpace(string(out))}
}

// Env returns an environment in which the go command resolves imports in this tree.
func (t Tree) Env() []string {
	return append(os.Environ(), "GOWORK="+filepath.Join(t.Dir, "go.work"), "PWD="+t.Dir)
}

// Command returns a command that runs at the root of the tree, in its workspace.
func (t Tree) Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = t.Dir, t.Env()
	return cmd
}

// Build runs go build in the tree and returns the executable, which is removed when the test ends.
func (t Tree) Build(tb testing.TB, args ...string) string {
	tb.Helper()
	program := filepath.Join(tb.TempDir(), "program")
	Output(tb, t.Command("go", append([]string{"build", "-buildvcs=false", "-o", program}, args...)...))
	return program
}

// BuildDir is Build for a main package that need not be part of the tree. dir is relative to the test's directory.
func (t Tree) BuildDir(tb testing.TB, dir string, flags ...string) string {
	tb.Helper()
	pattern, err := filepath.Abs(filepath.Join(dir, "*.go"))
	require.NoError(tb, err)
	files, err := filepath.Glob(pattern)
	require.NoError(tb, err)
	require.NotEmpty(tb, files, "no Go files in %s", dir)
	return t.Build(tb, slices.Concat(flags, files)...)
}

// Output runs cmd and returns its standard output. If cmd fails, the test fails with its standard error.
func Output(tb testing.TB, cmd *exec.Cmd) string {
	tb.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(tb, err, "%s\n%s", cmd, &stderr)
	return string(out)
}

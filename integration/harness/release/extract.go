package release

import (
	"archive/zip"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Extract returns the repository as it was at a commit or tag. It fails the test if the clone lacks that commit.
//
// The tree is shared between test runs and must not be modified. It stays in txidem/releases under [os.UserCacheDir], because
// Go's build cache is keyed by source directory.
func Extract(tb testing.TB, commit string) Tree {
	tb.Helper()
	repo := WorkingTree(tb)
	out, err := repo.Command("git", "rev-parse", "--verify", commit+"^{commit}").Output()
	require.NoError(tb, err, "commit %s is missing from this clone's history: run git fetch --unshallow "+
		"(in GitHub Actions, check out with fetch-depth: 0)", commit)
	cache, err := os.UserCacheDir()
	require.NoError(tb, err)

	dir := filepath.Join(cache, "txidem", "releases", strings.TrimSpace(string(out)))
	if _, err := os.Stat(dir); err != nil {
		unpack(tb, Output(tb, repo.Command("git", "archive", "--format=zip", commit)), dir)
	}
	return Tree{Dir: dir}
}

// unpack creates dir by a rename, so that a concurrent or later run never sees a partial tree.
func unpack(tb testing.TB, archive, dir string) {
	tb.Helper()
	files, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	require.NoError(tb, err)
	require.NoError(tb, os.MkdirAll(filepath.Dir(dir), 0o755))
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	require.NoError(tb, err)
	defer func() { _ = os.RemoveAll(partial) }()

	require.NoError(tb, os.CopyFS(partial, files))
	if _, err := os.Stat(filepath.Join(partial, "go.work")); err != nil {
		addWorkspace(tb, Tree{Dir: partial}, files)
	}
	if err := os.Rename(partial, dir); err != nil {
		require.DirExists(tb, dir, "%v", err) // another test extracted it first
	}
}

// addWorkspace joins the modules of a commit without a go.work, so that one program can import from several of them.
func addWorkspace(tb testing.TB, tree Tree, files *zip.Reader) {
	tb.Helper()
	args := []string{"work", "init"}
	for _, file := range files.File {
		if path.Base(file.Name) == "go.mod" && !strings.Contains(file.Name, "testdata/") {
			args = append(args, path.Dir(file.Name))
		}
	}
	Output(tb, tree.Command("go", args...))
	// go work init records the toolchain's version, and an older toolchain may share the cache.
	minimum := Output(tb, tree.Command("go", "list", "-m", "-f", "{{.GoVersion}}", "github.com/txidem/txidem-go"))
	Output(tb, tree.Command("go", "work", "edit", "-go="+strings.TrimSpace(minimum)))
}

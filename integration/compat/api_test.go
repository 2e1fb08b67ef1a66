package compat

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"

	"github.com/txidem/txidem-go/integration/harness/release"
)

// apidiffPackage must depend on a golang.org/x/tools at least as new as ours, or it may be unable to read exportFile's output.
const apidiffPackage = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f"

var shippedModule = regexp.MustCompile(`^github\.com/txidem/txidem-go(/(cmd|contrib)/[^/]+)?$`)

// TestAPI also covers the names of dead-letter headers: they are exported constants, whose values apidiff compares.
func TestAPI(t *testing.T) {
	t.Parallel()
	current := publicPackages(t, release.WorkingTree(t))
	apidiff := installAPIDiff(t)
	forEachAPI(t, func(t *testing.T, v version) {
		for path, was := range publicPackages(t, release.Extract(t, v.commit)) {
			t.Run(path, func(t *testing.T) {
				now, ok := current[path]
				require.True(t, ok, "the package or its module was removed")
				require.Equal(t, was.Module.Path, now.Module.Path, "the package moved to another module")
				require.Equal(t, was.Name, now.Name, "the package was renamed")
				changes := release.Output(t, exec.Command(apidiff, "-incompatible", exportFile(t, was), exportFile(t, now)))
				if changes != "" {
					t.Errorf("incompatible changes:\n%s", changes)
				}
			})
		}
	})
}

func installAPIDiff(t *testing.T) string {
	t.Helper()
	bin := t.TempDir()
	install := exec.Command("go", "install", apidiffPackage)
	install.Env = append(os.Environ(), "GOBIN="+bin)
	release.Output(t, install)
	return filepath.Join(bin, "apidiff")
}

// publicPackages loads the non-internal packages of the shipped modules, by import path.
func publicPackages(t *testing.T, tree release.Tree) map[string]*packages.Package {
	t.Helper()
	config := &packages.Config{Dir: tree.Dir, Env: tree.Env(), Mode: packages.NeedName | packages.NeedModule | packages.NeedTypes}
	loaded, err := packages.Load(config, publicPaths(t, tree)...)
	require.NoError(t, err)
	byPath := map[string]*packages.Package{}
	for _, pkg := range loaded {
		require.Empty(t, pkg.Errors, pkg.PkgPath)
		byPath[pkg.PkgPath] = pkg
	}
	return byPath
}

func publicPaths(t *testing.T, tree release.Tree) []string {
	t.Helper()
	const format = "{{if .GoFiles}}{{.ImportPath}} {{.Module.Path}}{{end}}"
	var paths []string
	for line := range strings.Lines(release.Output(t, tree.Command("go", "list", "-e", "-find", "-f", format, "work"))) {
		path, module, _ := strings.Cut(strings.TrimSpace(line), " ")
		if shippedModule.MatchString(module) && !strings.Contains(path+"/", "/internal/") {
			paths = append(paths, path)
		}
	}
	require.NotEmpty(t, paths)
	return paths
}

// exportFile writes the file that apidiff -w would write. That command type-checks all dependencies from source for each
// package, whereas publicPackages reads them from the build cache.
func exportFile(t *testing.T, pkg *packages.Package) string {
	t.Helper()
	data := bytes.NewBufferString(pkg.PkgPath + "\n")
	require.NoError(t, gcexportdata.Write(data, pkg.Fset, pkg.Types))
	file := filepath.Join(t.TempDir(), "export")
	require.NoError(t, os.WriteFile(file, data.Bytes(), 0o600))
	return file
}

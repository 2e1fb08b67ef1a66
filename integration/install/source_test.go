package install

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/release"
)

const rootModule = "github.com/txidem/txidem-go"

// publish returns a shell in a new repository whose main branch is the working tree, uncommitted changes included.
func publish(t *testing.T) shell {
	t.Helper()
	repo := shell{t.TempDir(), os.Environ()}
	repo.run(t, `git init --quiet --initial-branch main
		git config user.name test; git config user.email test@example.com; git config commit.gpgsign false
		git fetch --quiet --tags "$1" HEAD
		git reset --quiet FETCH_HEAD
		git --work-tree "$1" add --all
		git diff --cached --quiet || git commit --quiet --no-verify --message 'Uncommitted changes'
		git reset --quiet --hard`, release.WorkingTree(t).Dir)
	return repo
}

// shipped returns the directories of the modules that users install.
func shipped(t *testing.T, repo shell) []string {
	t.Helper()
	return strings.Fields(repo.run(t, `for file in go.mod {cmd,contrib}/*/go.mod; do dirname "$file"; done`))
}

// newUser returns a shell with an empty module cache. With -trimpath it can reuse the build cache of earlier runs.
func newUser(t *testing.T, proxies string) shell {
	t.Helper()
	bin := t.TempDir()
	return shell{t.TempDir(), os.Environ()}.with(
		"GOMODCACHE="+t.TempDir(), "GOPROXY="+proxies, "GOFLAGS=-trimpath -modcacherw -buildvcs=false",
		"GOWORK=off", "GOSUMDB=off", "GOPRIVATE=", "GONOPROXY=",
		"GOBIN="+bin, "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"),
	)
}

// downloads returns the part of a shell's module cache that has the layout of a file proxy.
func downloads(t *testing.T, s shell) string {
	t.Helper()
	return filepath.Join(s.run(t, `go env GOMODCACHE`), "cache", "download")
}

// gitUser gets txidem from the repository's URL, set up as docs/install.md says.
func gitUser(t *testing.T, repo shell) shell {
	t.Helper()
	user := newUser(t, "file://"+downloads(t, repo)+","+repo.run(t, `go env GOPROXY`))
	exports := strings.Join(documented(t, filepath.Join(repo.dir, "docs", "install.md"), "export "), "\n")
	return user.with(strings.Split(user.in(repo.dir).run(t, exports+"\nenv | grep -E '^(GOPRIVATE|GIT_CONFIG_)'"), "\n")...)
}

// proxyUser has no git URL and no network, only a file proxy with the module zips that another user downloaded.
func proxyUser(t *testing.T, repo, other shell) shell {
	t.Helper()
	proxy := downloads(t, other)
	for _, dir := range shipped(t, repo) {
		module := path.Join(rootModule, dir)
		info := other.run(t, `go list -m -json=Version,Time "$1@main"`, module)
		require.NoError(t, os.WriteFile(filepath.Join(proxy, module, "@v", "main.info"), []byte(info), 0o600))
	}
	return newUser(t, "file://"+proxy).with("GONOPROXY=none")
}

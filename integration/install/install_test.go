// Package install installs the shipped modules outside the checkout, with the commands that their READMEs give.
package install

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/readme"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) { testdb.Main(m, testdb.Config{}) }

func TestInstall(t *testing.T) {
	t.Parallel()
	repo := publish(t)
	user := gitUser(t, repo)
	require.True(t, t.Run("git URL", func(t *testing.T) { installAll(t, repo, user) }))
	t.Run("file proxy", func(t *testing.T) { installAll(t, repo, proxyUser(t, repo, user)) })
	t.Run("go.mod files", func(t *testing.T) {
		for _, dir := range shipped(t, repo) {
			require.NotContains(t, readme.Read(t, filepath.Join(repo.dir, dir, "go.mod")), "=>", "%s has a replace line", dir)
			out, err := user.in(filepath.Join(repo.dir, dir)).command(`go mod tidy -diff`).CombinedOutput()
			require.NoError(t, err, "%s is not tidy: run make tidy\n%s", dir, out)
		}
	})
}

func installAll(t *testing.T, repo, user shell) {
	t.Helper()
	for _, dir := range shipped(t, repo) {
		t.Run(path.Join("txidem-go", dir), func(t *testing.T) {
			page := filepath.Join(repo.dir, dir, "README.md")
			if strings.HasPrefix(dir, "cmd/") {
				user.run(t, documented(t, page, "go install ")[0])
				built := user.run(t, `go version -m "$GOBIN/$1"`, path.Base(dir))
				require.Contains(t, built, "mod\t"+path.Join(rootModule, dir)+"\tv")
				return
			}
			getAndImport(t, user.in(t.TempDir()), page, repo.in(filepath.Join(repo.dir, dir)).run(t, `go list ./...`))
		})
	}
	page := filepath.Join(repo.dir, "README.md")
	t.Run("quick start", func(t *testing.T) { quickStart(t, user.in(t.TempDir()), page) })
	t.Run("CLI migrates", func(t *testing.T) {
		user.run(t, documented(t, page, "go install ")[0])
		db := testdb.New(t)
		t.Log(user.run(t, `txidem migrate up --dsn "$1"`, db.DSN()))
		require.True(t, db.Holds(t, `SELECT count(lease_until) = 0 FROM txidem_messages`))
	})
}

// getAndImport runs a README's go get in a new module, and compiles an import of each public package without go mod tidy.
func getAndImport(t *testing.T, user shell, page, packages string) {
	t.Helper()
	source := "package shop\n"
	for name := range strings.FieldsSeq(packages) {
		if !strings.Contains(name, "/internal/") {
			source += fmt.Sprintf("import _ %q\n", name)
		}
	}
	user.run(t, `go mod init shop`)
	user.run(t, documented(t, page, "go get ")[0])
	require.NoError(t, os.WriteFile(filepath.Join(user.dir, "shop.go"), []byte(source), 0o600))
	user.run(t, `go build .`)
}

// quickStart follows the README's quick start, with libpq's variables pointing at the test server.
func quickStart(t *testing.T, user shell, page string) {
	t.Helper()
	need.Program(t, "createdb", "postgresql-client")
	server, err := pgx.ParseConfig(testdb.New(t).DSN())
	require.NoError(t, err)
	user = user.with("PGHOST="+server.Host, fmt.Sprint("PGPORT=", server.Port), "PGUSER="+server.User, "PGPASSWORD="+server.Password)
	require.NoError(t, os.WriteFile(filepath.Join(user.dir, "main.go"), []byte(readme.Blocks(t, page, "go")[0].Code), 0o600))

	commands := documented(t, page, "createdb shop")
	user.run(t, commands[0]) // fails if the server has such a database, which is then not ours to drop
	defer user.run(t, `dropdb shop`)
	var printed string
	for _, command := range commands[1:] {
		printed = user.run(t, command)
	}
	t.Log(printed)
	require.Equal(t, "charges: 1", printed)
	user.run(t, `txidemvet ./...`)
}

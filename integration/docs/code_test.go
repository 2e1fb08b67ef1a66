package docs

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/ast/astutil"
)

// natsAdapter is resolved through go.work.
const natsAdapter = "github.com/txidem/txidem-go/contrib/nats"

// knownImports are the packages that a block of declarations can use.
var knownImports = []string{
	"bytes", "context", "crypto/sha256", "database/sql", "encoding/json", "errors", "fmt", "log", "log/slog", "net/http", "os",
	"slices", "strconv", "strings", "testing", "time",
	"github.com/jackc/pgx/v5", "github.com/jackc/pgx/v5/pgconn", "github.com/jackc/pgx/v5/pgxpool",
	"github.com/jackc/pgx/v5/stdlib", "github.com/jmoiron/sqlx", "github.com/uptrace/bun", "gorm.io/gorm",
	"gorm.io/driver/postgres", "github.com/nats-io/nats.go/jetstream", natsAdapter,
	"github.com/txidem/txidem-go/migrations", "github.com/txidem/txidem-go/txidem", "github.com/txidem/txidem-go/txidem/deadletter",
	"github.com/txidem/txidem-go/txidem/envelope", "github.com/txidem/txidem-go/txidemtest",
}

// otherLanguages is a closed list, so that a Go block cannot escape the check through a missing or misspelled label.
var otherLanguages = []string{"bash", "console", "ini", "json", "mermaid", "promql", "sh", "sql", "text", "yaml"}

// uncompiledDiffs lists the pages whose diff blocks TestGoBlocksCompile leaves out, with the reason.
var uncompiledDiffs = map[string]string{
	"README.md":          "TestReadmeDiffCompiles compiles both sides",
	"docs/babelqueue.md": "no module of this repository requires BabelQueue",
	"docs/upgrading.md":  "the old side uses APIs that no longer exist",
}

// Every Go block of the README and the manual compiles. A block is one of:
//
//   - a whole file, which is compiled alone;
//   - top-level declarations, which are compiled with the page's other declarations and the knownImports that they use;
//   - an excerpt, marked <!-- from: file -->, which must appear in that file. This is for code that needs another module.
func TestGoBlocksCompile(t *testing.T) {
	t.Parallel()
	pages, err := fs.Glob(os.DirFS(root), "docs/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range append(pages, "README.md") {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			requirePageCompiles(t, page)
		})
	}
}

func requirePageCompiles(t *testing.T, page string) {
	t.Helper()
	text := readRepoFile(t, page)
	require.NotRegexp(t, "```|~~~", fencePattern.ReplaceAllString(text, ""), "a code fence was not recognized")
	var declarations string
	for _, block := range fences(text) {
		position := fmt.Sprintf("%s:%d", page, block.line)
		code := "//line /" + position + "\n" + block.code
		switch {
		case block.language == "diff":
			require.Contains(t, uncompiledDiffs, page, "%s: use a go block", position)
		case block.language != "go":
			require.Contains(t, otherLanguages, block.language, "%s: unknown language", position)
		case block.from != "":
			requireExcerpt(t, block, position)
		case strings.HasPrefix(block.code, "package "):
			requireBuilds(t, code)
		default:
			declarations += code
		}
	}
	if declarations != "" {
		requireBuilds(t, withImports(t, declarations))
	}
}

var indentation = regexp.MustCompile(`(?m)^[ \t]+`)

func requireExcerpt(t *testing.T, block fence, position string) {
	t.Helper()
	source := readRepoFile(t, block.from)
	require.Equal(t, ".go", filepath.Ext(block.from), position)
	require.NotRegexp(t, `(^|/)(testdata/|[_.])`, block.from, "%s: the go command ignores this file", position)
	require.NotContains(t, source, "//go:build", "%s: %s is not always compiled", position, block.from)
	require.Contains(t, indentation.ReplaceAllString(source, ""), indentation.ReplaceAllString(block.code, ""), position)
}

// withImports turns declarations into a file.
func withImports(t *testing.T, declarations string) string {
	t.Helper()
	header := "package page\n"
	for _, path := range knownImports {
		spec := fmt.Sprintf("import %s %q\n", packageName(path), path)
		file, err := parser.ParseFile(token.NewFileSet(), "", header+spec+declarations, 0)
		require.NoError(t, err, "a Go block must be a whole file, top-level declarations or a marked excerpt")
		if astutil.UsesImport(file, path) {
			header += spec
		}
	}
	return header + declarations
}

func packageName(path string) string {
	if path == natsAdapter {
		return "natstx"
	}
	return filepath.Base(strings.TrimSuffix(path, "/v5"))
}

// requireBuilds compiles a file with this module's dependencies. Unlike go build, go list -export does not link.
func requireBuilds(t *testing.T, source string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "page.go")
	require.NoError(t, os.WriteFile(file, []byte(source), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "list", "-export", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

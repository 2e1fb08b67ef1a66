package docs

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/readme"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// preamble declares what the handler of the README takes for granted.
const preamble = `package readme

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

var (
	_     pgx.Tx
	_     txidem.Outcome
	pool  *pgxpool.Pool
	guard *txidem.Guard
)

type Charge struct{ ID, Account string; Cents int }

func (c Charge) MessageID() string { return c.ID }

type Broker interface{ Subscribe(queue string, handler func(context.Context, Charge) error) }
`

// Every code block of the README and of a page for new users compiles: a Go block as it stands, a diff as what it was and what
// it becomes. The diff changes at most five lines.
func TestReadmeCompiles(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"../../README.md", "../../docs/consumer.md"} {
		blocks := readme.Blocks(t, page, "go", "diff")
		require.Len(t, blocks, strings.Count(readme.Read(t, page), "\n```")/2, "every block is of a kind that is compiled here")
		for _, block := range blocks {
			if block.Kind == "go" {
				readme.RequireCompiles(t, block.Code)
				continue
			}
			before, after := block.Sides()
			readme.RequireCompiles(t, preamble+before)
			readme.RequireCompiles(t, preamble+after)
			require.LessOrEqual(t, strings.Count("\n"+block.Code, "\n+"), 5, "lines that change")
			require.LessOrEqual(t, strings.Count("\n"+block.Code, "\n-"), 5, "lines that change")
		}
	}
	readme.RequireIn(t, readme.Blocks(t, "../../docs/retention.md", "go"), "../../txidem/example_test.go")
}

// The quick start, and the consumer, charge once what comes more than once; also when they are run again.
func TestFirstPrograms(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"../../README.md", "../../docs/consumer.md"} {
		db := testdb.New(t)
		pool := db.Pool(t)
		_, err := pool.Exec(t.Context(),
			`DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE charges (account text, cents int)`)
		require.NoError(t, err)
		program := readme.Blocks(t, page, "go")[0].Code
		for range 2 {
			printed := readme.Run(t, program, "DATABASE_URL="+db.DSN())
			require.Regexp(t, `^charges: 1\n$|(?s:acked.*acked)`, printed)
		}
		var charges int
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM charges`).Scan(&charges))
		require.Equal(t, 1, charges, page)
	}
}

// The README stays short enough to be read.
func TestReadmeIsShort(t *testing.T) {
	t.Parallel()
	require.LessOrEqual(t, strings.Count(readme.Read(t, "../../README.md"), "\n"), 160, "lines")
}

// Every link from a page to a file leads somewhere.
func TestLinks(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../contrib/*/*.md", "../../cmd/*/*.md", "../../examples/*/*.md", "../*/*/*.md"} {
		pages, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, pages, pattern)
		for _, page := range pages {
			readme.RequireLinks(t, page)
		}
	}
}

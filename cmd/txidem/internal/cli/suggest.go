package cli

import (
	"cmp"
	"os"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// suggest returns a txidem command line that reaches the same database and table when it is pasted into the shell that
// ran this one. It omits the password of --dsn.
func (d *database) suggest(partitionBy string, args ...string) string {
	return d.commandLine(args, []suggestedFlag{
		{"schema", d.schemaName, sqlgen.DefaultSchema}, {"table", d.table, sqlgen.DefaultTable}, {"partition-by", partitionBy, ""},
	})
}

// suggestDead is suggest for a subcommand of txidem dead, which does not depend on the record table.
func (d *database) suggestDead(args ...string) string {
	return d.commandLine(append([]string{"dead"}, args...), []suggestedFlag{{"schema", d.schemaName, sqlgen.DefaultSchema}})
}

type suggestedFlag struct{ name, value, fallback string }

func (d *database) commandLine(args []string, flags []suggestedFlag) string {
	words := append([]string{"txidem"}, args...)
	for _, flag := range flags {
		implied := cmp.Or(os.Getenv(variableFor(flag.name)), flag.fallback)
		if flag.value != flag.fallback || flag.value != implied {
			words = append(words, "--"+flag.name, flag.value)
		}
	}
	if dsn, _ := parse.WithoutPassword(d.dsn); d.dsn != "" {
		words = append(words, "--dsn", cmp.Or(dsn, "postgres://"))
	}
	return quote.Shell(words...)
}

// passwordNote says what a suggested command needs in addition, if anything.
func (d *database) passwordNote() string {
	if _, removed := parse.WithoutPassword(d.dsn); removed {
		return ", with the password in PGPASSWORD"
	}
	return ""
}

package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// group makes c a command that only has others in it: it prints its help, and refuses what is none of them.
func group(c *cobra.Command) {
	c.Args = cobra.ArbitraryArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return c.Help()
		}
		if strings.ContainsAny(args[0], ":=") { // it may have a password in it
			return usage("unknown command for %s: pass a connection string with --dsn; see %s --help",
				c.CommandPath(), c.CommandPath())
		}
		hint := ""
		if like := c.SuggestionsFor(args[0]); len(like) > 0 {
			hint = fmt.Sprintf(" (did you mean %s?)", strings.Join(like, " or "))
		}
		return usage("unknown command %q%s: see %s --help", args[0], hint, c.CommandPath())
	}
}

// Package cli has the commands of txidem, one in each file.
package cli

import (
	"context"
	"errors"
	"os"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commands are what txidem can do. Each func makes one, over what they have in common.
var commands = []func(*app) *cobra.Command{
	newMigrate, newMaintain, newSweep, newStats, newSeen, newReplayCheck, newForget, newImport,
	newDoctor, newDead,
}

// app is what the commands have in common.
type app struct {
	database
	schema
	json bool // print JSON
}

// Run runs the command line and returns what the process ends with.
func Run(ctx context.Context, args []string) int {
	root := newRoot()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && !errors.Is(err, errNo) {
		notef(root, "%s", inOneLine(err))
	}
	return int(codeOf(err))
}

const aboutTxidem = `Manage the PostgreSQL table in which txidem records processed messages.

To create the table and keep records for a year:

  export TXIDEM_DSN=postgres://owner@localhost/shop
  export TXIDEM_RETENTION=ledger=365d,email=365d
  txidem migrate up
  txidem sweep      # hourly, unless a service runs Guard.RunSweeper

For many millions of messages a day, create a partitioned table instead. Every
message then needs a timestamp.

  export TXIDEM_PARTITION_BY=week
  txidem migrate up
  txidem maintain   # before the first message, then hourly

Each retention must match that consumer's Config.Retention.

To inspect and retry failed messages, see txidem dead --help.

Environment:
  Without --dsn, txidem connects using TXIDEM_DSN, DATABASE_URL or psql's PG*
  variables, in that order. Put the password in the environment, because other
  local users can see command-line arguments. txidem never prints it.

  TXIDEM_SCHEMA, TXIDEM_TABLE, TXIDEM_PARTITION_BY, TXIDEM_RETENTION and
  TXIDEM_CONSUMER set the defaults of the corresponding flags.

Durations and times:
  Durations use the units ms, s, min, h, d, w, mo (31 days) and y (365 days), as
  in 90d or 1y6mo. The unit m means minutes. Times use RFC 3339 or psql's format
  and need a time zone: 2026-01-31T12:00:00Z, "2026-01-31 12:00:00.123+01".

Output:
  Results go to standard output. Errors, warnings and summaries go to standard
  error, one per line.

Exit codes:
  0    success
  1    negative result, such as "not seen"; see the command's help
  2    invalid usage; no record was changed
  3    a statement failed, or another error occurred
  4    the database is unavailable, or the connection was lost
  5    table or consumer not found, or wrong table layout or message time
  6    locked or changed by another process; try again later
  130  interrupted; work that was already committed is kept`

func newRoot() *cobra.Command {
	a := &app{}
	root := &cobra.Command{
		Use:               "txidem",
		Short:             "Manage the records of processed messages",
		Long:              aboutTxidem,
		Version:           version(),
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return fromEnvironment(c.Flags()) },
	}
	root.SetFlagErrorFunc(wrongFlag)
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp) // ids and the like are no files
	group(root)
	a.addFlags(root.PersistentFlags())
	root.PersistentFlags().BoolVar(&a.json, "json", false, "print the result as JSON")
	for _, command := range commands {
		root.AddCommand(command(a))
	}
	return root
}

// version returns that of the module, as the Go toolchain has stamped it.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}

// wrongFlag says what is wrong with a flag. What follows a single dash is not repeated: -dsn=… can have a password in it.
func wrongFlag(c *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() != "" {
		return usage("unknown flag -%s: use two dashes for flags, or put -- before an id that starts with "+
			"a dash; see %s --help", unknown.GetSpecifiedName(), c.CommandPath())
	}
	return usage("%w: see %s --help", err, c.CommandPath())
}

// fromEnvironment sets the flags that were not given and that say what is so for every call.
func fromEnvironment(flags *pflag.FlagSet) error {
	for _, name := range []string{"schema", "table", "partition-by", "retention", "consumer"} {
		variable := variableFor(name)
		value := os.Getenv(variable)
		flag := flags.Lookup(name)
		if value == "" || flag == nil || flag.Changed {
			continue
		}
		if err := flags.Set(name, value); err != nil {
			return usage("%s: %w", variable, err)
		}
	}
	return nil
}

// variableFor returns the name of the environment variable that sets a flag.
func variableFor(flag string) string {
	return "TXIDEM_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

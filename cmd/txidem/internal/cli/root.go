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
	newDoctor,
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

const aboutTxidem = `txidem looks after the table in which the library txidem records processed messages.

From an empty database to records that are kept for a year:

  export TXIDEM_DSN=postgres://owner@localhost/shop TXIDEM_RETENTION=ledger=365d,email=365d
  txidem migrate up
  txidem sweep          # once an hour, as a cron job, or Guard.RunSweeper in a service

or, for many millions of messages a day, each of which has a time, in partitions:

  export TXIDEM_PARTITION_BY=week
  txidem migrate up
  txidem maintain       # now, before the first message, and then once an hour

The retention is that of the Config of each service. To have a message run once more see txidem forget --help.

The database is that of --dsn, or else of TXIDEM_DSN, DATABASE_URL, or PGHOST, PGUSER, PGPASSWORD and the like, as for psql.
A password is better in the environment than in --dsn, which others on the machine can read; it is never printed. These flags
can be set in the environment too: TXIDEM_SCHEMA, TXIDEM_TABLE, TXIDEM_PARTITION_BY, TXIDEM_RETENTION, TXIDEM_CONSUMER.

Durations take the units ms, s, min, h, d, w, mo (31 days) and y (365 days), as in 90d or 1y6mo; m means minutes. Times are
in RFC 3339 or as psql prints them, with a time zone: 2026-01-31T12:00:00Z, "2026-01-31 12:00:00.123+01".

It ends with
  0    done, or the answer is yes
  1    the answer is no
  2    the call is wrong, and no record was changed
  3    a statement failed, or something else
  4    no connection to the database, or it broke
  5    the table or the consumer is not there, or the table or the message is another one than was said
  6    somebody is at work on the same: try again
  130  interrupted; what was done by then is done

Answers are on the standard output, errors, warnings and summaries on the standard error, one line each.`

func newRoot() *cobra.Command {
	a := &app{}
	root := &cobra.Command{
		Use:               "txidem",
		Short:             "Look after the records of processed messages",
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
	root.PersistentFlags().BoolVar(&a.json, "json", false, "print JSON")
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
		return usage("there is no flag -%s: flags begin with two dashes, and -- goes before an id that begins with a dash: see "+
			"%s --help", unknown.GetSpecifiedName(), c.CommandPath())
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

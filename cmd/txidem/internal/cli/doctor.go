package cli

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/doctor"
)

const aboutDoctor = `doctor looks for all that breaks txidem's promise on this server, or will, and changes nothing.

Give it the connection string of the services, since it looks with the eyes of that role: its rights and its settings.
It prints nothing when all is well. Otherwise it says of each finding what is wrong, what that means for messages, and what
to do, with the statements for psql or the txidem command to run, after one of the words

  broken   messages can be lost, run twice, or fail for good
  advice   the promise holds as things are

  txidem doctor --handler-time 2m --retention ledger=30d --redelivery 14d --outage 7d
  txidem doctor --watch 1m

It ends with 1 when something is broken, and with 0 otherwise; the other codes are those of txidem --help.

--accept omits findings that are safe on your platform, unless a finding keeps doctor from finishing. The names are stable:

  the server   server_version, fsync, full_page_writes, synchronous_commit, autovacuum, clock, standby, standby_async,
               standby_missing, standby_hidden
  the table    table, locked, unlogged, key, index, column, collation, collation_version, trigger, rule, partitions,
               distribution, migrations, retention, bloat, exposed, horizon
  the role     privileges, further_privileges, row_security, client_encoding, default_transaction_read_only,
               default_transaction_deferrable, statement_timeout, transaction_timeout, idle_in_transaction_session_timeout,
               horizon_privileges
  the pooler   pool_mode, exec_mode, pgbouncer_query_timeout, pgbouncer_transaction_timeout,
               pgbouncer_idle_transaction_timeout

and look, with --watch, when the server could not be looked at.`

// examination is the command's flags.
type examination struct {
	*app
	doctor.Options
	retention retentions
	watch     time.Duration
}

func newDoctor(a *app) *cobra.Command {
	e := &examination{app: a}
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Find what breaks the promise on this server",
		Long:  aboutDoctor,
		Args:  exactly(0, "no argument"),
		RunE:  e.run,
	}
	flags := c.Flags()
	e.retention.addFlag(flags)
	flags.StringSliceVar(&e.Accept, "accept", nil, "omit the findings with these `names`, such as full_page_writes (repeatable)")
	flags.Func("redelivery", "the `time`, such as 14d, for which the broker may deliver a message again: with --outage the "+
		"least that a retention has to be", into(&e.Floor.Redelivery))
	flags.Func("outage", "the longest `time` for which the consumers may be down", into(&e.Floor.LongestOutage))
	flags.Func("handler-time", "the `time`, such as 2m, that the slowest handler takes: timeouts have to be longer",
		into(&e.HandlerTime))
	flags.Func("watch", "look again after this `time`, and so on, and print what came and what went", into(&e.watch))
	return c
}

// into reads a time, such as 14d, into d.
func into(d *time.Duration) func(string) error { return (*durationFlag)(d).Set }

func (e *examination) run(c *cobra.Command, _ []string) error {
	if e.watch > 0 {
		return e.repeat(c)
	}
	found, err := e.look(c.Context())
	if err != nil && len(found) == 0 {
		return err
	}
	broken := func(f doctor.Finding) bool { return f.Severity == doctor.Broken }
	return cmp.Or(err, e.answer(c, append(findings{}, found...), !slices.ContainsFunc(found, broken)))
}

// look examines the server on new connections. There may be findings beside an error.
func (e *examination) look(ctx context.Context) ([]doctor.Finding, error) {
	config, err := e.asServices()
	if err != nil {
		return nil, err
	}
	pool, err := e.connect(ctx, config)
	if err != nil {
		return nil, err
	}
	pool.Close() // a pooler may have no other connection for the doctor
	o := e.Options
	o.Table, o.Retention = e.config, e.retention.lengths()
	o.Commands = e.commands()
	return doctor.Examine(ctx, config, o)
}

func (e *examination) commands() doctor.Commands {
	keepAll := retentions{}
	maps.Copy(keepAll, e.retention)
	keepAll["keep-all"] = period{text: "0"}
	return doctor.Commands{
		Line: e.suggest, MigrateFlags: migrateFlags, Note: e.passwordNote(),
		PartitionBy: os.Getenv(variableFor("partition-by")), KeepAll: keepAll.String(),
	}
}

// findings is what doctor prints.
type findings []doctor.Finding

func (f findings) text(w *printer) {
	for _, one := range f {
		printFinding(w, "", one)
	}
}

// printFinding prints a finding, with each statement and command on a line of its own.
func printFinding(w *printer, prefix string, f doctor.Finding) {
	w.linef("%s%s %s: %s", prefix, f.Severity, f.Name, f.Text)
	if f.Assumed != "" {
		w.linef("  ASSUMED: %s", f.Assumed)
	}
	for _, line := range slices.Concat(f.Statements, f.Commands) {
		w.linef("    %s", line)
	}
}

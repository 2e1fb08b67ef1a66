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

const aboutDoctor = `Check the server, table, role and connection pooler for problems that can break
the exactly-once guarantee. The command changes nothing.

Use the same connection string as your services, because privileges and settings
depend on the role. There is no output if all checks pass. Each finding
describes a problem, its effect and the fix, and has one of two severities:

  broken   messages can be lost, processed twice or blocked; exits with 1
  advice   worth reviewing, but does not affect the exit code

Use --accept to omit findings that are safe on your platform. It is ignored if a
finding prevents the remaining checks from running. Finding names are stable:

  server   server_version, fsync, full_page_writes, synchronous_commit,
           autovacuum, clock, standby, standby_async, standby_missing,
           standby_hidden
  table    table, locked, unlogged, key, index, column, collation,
           collation_version, trigger, rule, partitions, distribution,
           migrations, retention, bloat, exposed, horizon
  role     privileges, further_privileges, horizon_privileges, row_security,
           client_encoding, default_transaction_read_only,
           default_transaction_deferrable, statement_timeout,
           transaction_timeout, idle_in_transaction_session_timeout
  pooler   pool_mode, exec_mode, pgbouncer_query_timeout,
           pgbouncer_transaction_timeout, pgbouncer_idle_transaction_timeout
  letters  dead_letters, dead_letters_due, dead_letters_privileges,
           dead_letters_unlogged, dead_letters_exposed

A table lock is reported only while a delivery is waiting for it. Dead letters
are checked only if their table exists, and the letters themselves are advice.

With --watch, the command runs until it is interrupted. It marks new findings
"came" and resolved findings "went". If the checks cannot run, for example
during an outage, it reports a finding named "look".`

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
		Short: "Check the server, table, role and pooler for problems",
		Long:  aboutDoctor,
		Example: `  txidem doctor --handler-time 2min --retention ledger=30d --redelivery 14d --outage 7d
  txidem doctor --watch 1min`,
		Args: exactly(0, "no arguments"),
		RunE: e.run,
	}
	flags := c.Flags()
	e.retention.addFlag(flags)
	flags.StringSliceVar(&e.Accept, "accept", nil, "omit the findings with these `names` (repeatable)")
	flags.Func("redelivery", "`duration` in which duplicates can arrive, including redrives; retentions must "+
		"exceed this plus --outage", into(&e.Floor.Redelivery))
	flags.Func("outage", "`duration` of the longest expected consumer outage", into(&e.Floor.LongestOutage))
	flags.Func("handler-time", "`duration` of the slowest handler; timeouts must exceed it",
		into(&e.HandlerTime))
	flags.Func("watch", "repeat the checks at this `interval` and print changes", into(&e.watch))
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
		Line: e.suggest, Dead: e.suggestDead, MigrateFlags: migrateFlags, Note: e.passwordNote(),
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

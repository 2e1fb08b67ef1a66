package cli

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigrate = `Create or upgrade the record table, or print the SQL for your own migration
tool. Do not mix the two methods: txidem does not track migrations that another
tool applied, and reports such a table as version 0.

To alter a table that is in use, up and down wait for running handlers, for up
to --lock-timeout. While they wait, they block deliveries for at most half a
second at a time.

--dead-letters adds migration 5, which creates the table for txidem dead. Without
the flag, these commands ignore that table and the latest version is 4.`

func newMigrate(a *app) *cobra.Command {
	c := &cobra.Command{
		Use:   "migrate",
		Short: "Create or upgrade the record table",
		Long:  aboutMigrate,
	}
	group(c)
	a.addMigrateFlags(c)
	c.AddCommand(newMigrateUp(a), newMigrateDown(a), newMigrateStatus(a), newMigratePrint(a))
	return c
}

const aboutMigrateUp = `Apply all pending migrations in one transaction. It is safe to run this command
from several processes concurrently. The schema must exist, and the role needs
the CREATE privilege on it.

If only an optional migration is pending and the role lacks the privileges for
it, the command prints a warning and exits with 0. With --dead-letters, no
migration is optional.`

func newMigrateUp(a *app) *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "up",
		Short: "Apply all pending migrations",
		Long:  aboutMigrateUp,
		Example: `  txidem migrate up
  txidem migrate up --dead-letters        # also create the table for txidem dead
  txidem migrate up --partition-by week   # then txidem maintain, before the first message`,
		Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.migrate(c, func(ctx context.Context, pool *pgxpool.Pool, config *migrations.Config) (*stepsAnswer, error) {
				return up(ctx, pool, config, dryRun)
			})
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "list the pending migrations without checking privileges")
	return c
}

// migrate has fn change the schema, and prints what it did.
func (a *app) migrate(
	c *cobra.Command, fn func(ctx context.Context, pool *pgxpool.Pool, config *migrations.Config) (*stepsAnswer, error),
) error {
	config, err := a.migrations()
	if err != nil {
		return err
	}
	pool, err := a.open(c.Context())
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := a.checkAdoption(c.Context(), pool); err != nil {
		return err
	}
	steps, err := fn(c.Context(), pool, config)
	if err != nil {
		return err
	}
	if steps.skipped != nil {
		notef(c, "warning: optional migrations were not applied: %s", inOneLine(steps.skipped))
	}
	return a.print(c, steps)
}

func up(ctx context.Context, pool *pgxpool.Pool, config *migrations.Config, dryRun bool) (*stepsAnswer, error) {
	if !dryRun {
		report, err := migrations.Apply(ctx, pool, config)
		return &stepsAnswer{From: report.From, To: report.To, Steps: names(report.Applied), skipped: report.Skipped}, err
	}
	state, err := migrations.Status(ctx, pool, config)
	to := max(state.Current, state.Newest)
	return &stepsAnswer{DryRun: true, From: state.Current, To: to, Steps: names(state.Pending)}, err
}

// stepsAnswer says which steps were taken, or would be.
type stepsAnswer struct {
	DryRun bool     `json:"dry_run"`
	From   int      `json:"from"` // version of the schema before
	To     int      `json:"to"`   // and after
	Steps  []string `json:"steps"`

	skipped error // why optional steps were left out
}

func (s *stepsAnswer) text(w *printer) {
	switch {
	case s.skipped != nil:
		w.linef("the schema remains at version %d", s.From)
	case len(s.Steps) == 0:
		w.linef("the schema is at version %d: nothing to do", s.From)
	case s.DryRun:
		w.linef("would migrate from version %d to %d: %v", s.From, s.To, s.Steps)
	default:
		w.linef("migrated from version %d to %d: %v", s.From, s.To, s.Steps)
	}
}

// names returns what the steps are called.
func names(steps []migrations.Migration) []string {
	all := make([]string, 0, len(steps))
	for _, m := range steps {
		all = append(all, fmt.Sprintf("%04d_%s", m.Version, m.Name))
	}
	return all
}

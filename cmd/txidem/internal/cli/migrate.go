package cli

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigrate = `Makes the table of the records and changes it for a newer version of txidem, or prints the SQL for a
migration tool of yours. Use one way or the other: what another tool has made is at version 0 here.

A step that changes a table in use waits for the handlers at work, for --lock-timeout at most; deliveries never wait for it
longer than half a second at a time.`

func newMigrate(a *app) *cobra.Command {
	c := &cobra.Command{
		Use:   "migrate",
		Short: "Make the table, and change it for a newer txidem",
		Long:  aboutMigrate,
	}
	group(c)
	a.addMigrateFlags(c)
	c.AddCommand(newMigrateUp(a), newMigrateDown(a), newMigrateStatus(a), newMigratePrint(a))
	return c
}

const aboutMigrateUp = `Applies all steps that are missing, in one transaction: all of them or none. Any number of
deployments may do so at once. The schema has to exist, and the role needs CREATE on it. If only an optional step is
missing and the role may not apply it, the command warns and exits with 0.`

func newMigrateUp(a *app) *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "up",
		Short: "Apply all steps that are missing",
		Long:  aboutMigrateUp,
		Example: `  txidem migrate up
  txidem migrate up --partition-by week   # then txidem maintain, before the first message`,
		Args: exactly(0, "no argument"),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.migrate(c, func(ctx context.Context, pool *pgxpool.Pool, config *migrations.Config) (*stepsAnswer, error) {
				return up(ctx, pool, config, dryRun)
			})
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say which steps are missing, without checking privileges")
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
		notef(c, "warning: optional steps were not applied: %s", inOneLine(steps.skipped))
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
		w.linef("the schema stays at version %d", s.From)
	case len(s.Steps) == 0:
		w.linef("the schema is at version %d: nothing to do", s.From)
	case s.DryRun:
		w.linef("the schema is at version %d and would go to %d: %v", s.From, s.To, s.Steps)
	default:
		w.linef("the schema went from version %d to %d: %v", s.From, s.To, s.Steps)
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

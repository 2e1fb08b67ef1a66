package cli

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigrateDown = `Roll back the latest applied migration.

Rolling back the first migration drops the table, after which any redelivered
message can be processed again. This requires --drop-records.

Before rolling back 0003_leases, stop the workers that use leases and let them
finish. A message that is still leased would remain blocked indefinitely.

With --dead-letters, the latest migration is the dead-letter table, if it exists.
The command exits with 3 instead of dropping it while it contains letters.`

func newMigrateDown(a *app) *cobra.Command {
	var dryRun, dropRecords bool
	c := &cobra.Command{
		Use:   "down",
		Short: "Roll back the latest migration",
		Long:  aboutMigrateDown,
		Args:  exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.migrate(c, func(ctx context.Context, pool *pgxpool.Pool, config *migrations.Config) (*stepsAnswer, error) {
				return a.down(ctx, pool, config, dryRun, dropRecords)
			})
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show which migration would be rolled back")
	c.Flags().BoolVar(&dropRecords, "drop-records", false, "allow rolling back the first migration, which deletes all records")
	return c
}

func (a *app) down(
	ctx context.Context, pool *pgxpool.Pool, config *migrations.Config, dryRun, dropRecords bool,
) (*stepsAnswer, error) {
	state, err := migrations.Status(ctx, pool, config)
	if err != nil {
		return nil, err
	}
	if state.Current == 1 && !dropRecords {
		return nil, usage("rolling back the first migration drops the table and all its records: pass --drop-records to confirm")
	}
	if config.DeadLetters && state.Current == state.Newest {
		if err := a.checkNoLetters(ctx, pool); err != nil {
			return nil, err
		}
	}
	if dryRun {
		would := &stepsAnswer{DryRun: true, From: state.Current, To: max(0, state.Current-1), Steps: []string{}}
		if steps, err := migrations.SQL(config); err == nil && state.Current > 0 && state.Current <= len(steps) {
			would.Steps = names(steps[state.Current-1 : state.Current])
		}
		return would, nil
	}
	report, err := migrations.DownFrom(ctx, pool, config, state.Current)
	if err != nil {
		return nil, err
	}
	if report.From != state.Current {
		return nil, fail(Busy, "another process migrated the schema from version %d to %d, so nothing was rolled back: check "+
			"txidem migrate status",
			state.Current, report.From)
	}
	return &stepsAnswer{From: report.From, To: report.To, Steps: names(report.Applied)}, nil
}

// checkNoLetters explains the refusal in advance, also in a dry run. The migration itself checks again under its lock.
func (a *app) checkNoLetters(ctx context.Context, pool *pgxpool.Pool) error {
	remain, err := a.anyLetter(ctx, pool)
	if err != nil {
		return fmt.Errorf("checking for dead letters: %w", err)
	}
	if remain {
		return fail(Failed, "table %s still contains dead letters, each the only copy of its message: retry or discard those of "+
			"all consumers first. To see them%s: %s", a.letterTable(), a.passwordNote(), a.suggestDead("stats"))
	}
	return nil
}

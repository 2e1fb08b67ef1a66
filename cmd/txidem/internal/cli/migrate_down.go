package cli

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigrateDown = `Takes back the newest step, one at a time. Taking back the first one drops the record of every
processed message, so that each that is delivered again runs again: that needs --drop-records. Before taking back 0003_leases
have the workers that use leases end, or the messages that they hold stay held for ever.`

func newMigrateDown(a *app) *cobra.Command {
	var dryRun, dropRecords bool
	c := &cobra.Command{
		Use:   "down",
		Short: "Take back the newest step",
		Long:  aboutMigrateDown,
		Args:  exactly(0, "no argument"),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.migrate(c, func(ctx context.Context, pool *pgxpool.Pool, config *migrations.Config) (*stepsAnswer, error) {
				return down(ctx, pool, config, dryRun, dropRecords)
			})
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say which step would be taken back")
	c.Flags().BoolVar(&dropRecords, "drop-records", false, "take back the first step too, and with it every record")
	return c
}

func down(
	ctx context.Context, pool *pgxpool.Pool, config *migrations.Config, dryRun, dropRecords bool,
) (*stepsAnswer, error) {
	state, err := migrations.Status(ctx, pool, config)
	if err != nil {
		return nil, err
	}
	if state.Current == 1 && !dropRecords {
		return nil, usage("the first step is the table itself: --drop-records takes it back, with the record of every processed " +
			"message")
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
		return nil, fail(Busy, "somebody else has changed the schema from version %d to %d meanwhile: nothing was taken back",
			state.Current, report.From)
	}
	return &stepsAnswer{From: report.From, To: report.To, Steps: names(report.Applied)}, nil
}

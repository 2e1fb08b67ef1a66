package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigrateStatus = `Show the schema version and the pending migrations. The command is read-only.

Exits with 1 if a required migration is pending. Optional migrations are listed
separately and do not affect the exit code. With --dead-letters, all migrations
are required.`

func newMigrateStatus(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the schema version and pending migrations",
		Long:  aboutMigrateStatus,
		Args:  exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			config, err := a.migrations()
			if err != nil {
				return err
			}
			pool, err := a.open(c.Context())
			if err != nil {
				return err
			}
			defer pool.Close()
			state, err := migrations.Status(c.Context(), pool, config)
			if err != nil {
				return err
			}
			s := newStatusAnswer(state, config)
			return a.answer(c, s, len(s.Pending) == 0)
		},
	}
}

type statusAnswer struct {
	Current  int      `json:"current"`
	Newest   int      `json:"newest"`   // that this txidem knows
	Pending  []string `json:"pending"`  // missing and required
	Optional []string `json:"optional"` // missing and optional
	line     string
}

func newStatusAnswer(state migrations.State, config *migrations.Config) *statusAnswer {
	var optional []migrations.Migration
	if i := slices.IndexFunc(state.Pending, migrations.Migration.Optional); i >= 0 && !config.DeadLetters {
		state.Pending, optional = state.Pending[:i], state.Pending[i:]
	}
	return &statusAnswer{
		Current: state.Current, Newest: state.Newest, Pending: names(state.Pending), Optional: names(optional), line: state.String(),
	}
}

func (s *statusAnswer) text(w *printer) {
	w.linef("%s", s.line)
	if len(s.Optional) > 0 {
		w.linef("optional migrations not applied: %v", s.Optional)
	}
}

package cli

import (
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigrateStatus = `Says which version the schema has and which steps are missing. It only reads.

Ends with 0 when nothing is missing and with 1 otherwise.`

func newMigrateStatus(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Which version does the schema have?",
		Long:  aboutMigrateStatus,
		Args:  exactly(0, "no argument"),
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
			s := &statusAnswer{Current: state.Current, Newest: state.Newest, Pending: names(state.Pending), line: state.String()}
			return a.answer(c, s, len(state.Pending) == 0)
		},
	}
}

type statusAnswer struct {
	Current int      `json:"current"`
	Newest  int      `json:"newest"` // that this txidem knows
	Pending []string `json:"pending"`
	line    string
}

func (s *statusAnswer) text(w *printer) { w.linef("%s", s.line) }

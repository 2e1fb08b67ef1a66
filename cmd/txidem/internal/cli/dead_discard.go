package cli

import (
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
)

const aboutDeadDiscard = `Delete dead letters without processing them. A letter is the only copy of its
message, so this cannot be undone: check with --dry-run first, and save a copy
with txidem dead show --all --content --json. A retry that is already in progress
can still take effect.

Letters never expire on their own. To limit how long their personal data is kept,
run txidem dead discard --before 30d from cron.` + aboutChanges + aboutFilters

func newDeadDiscard(a *app) *cobra.Command {
	d := &letterChange{done: "discarded"}
	c := &cobra.Command{
		Use:   "discard [LETTER...]",
		Short: "Delete dead letters without processing them",
		Long:  aboutDeadDiscard,
		Example: `  txidem dead discard 17 18
  txidem dead discard --cause undecodable --dry-run
  txidem dead discard --consumer ledger --all`,
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkExpiry(&d.flags.before); err != nil {
				return err
			}
			return a.withLetters(c, &d.flags, args, func(s selection) error {
				if err := d.flags.confirm(c, s); err != nil {
					return err
				}
				return d.report(c, a, d, d.apply(c.Context(), s, a.progress("discarding"), s.store.Discard))
			})
		},
	}
	d.addFlags(c)
	return c
}

// checkExpiry rejects an age such as 6m, which would delete nearly everything if months were meant.
func checkExpiry(before *timeOrAge) error {
	if before.age == 0 {
		return nil
	}
	if minutes, months, ambiguous := parse.Ambiguous(before.String()); ambiguous {
		return usage("--before %s is ambiguous: write %s for months, or %s for minutes", before, months, minutes)
	}
	return nil
}

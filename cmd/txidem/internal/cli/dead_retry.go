package cli

import (
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
)

const aboutDeadRetry = `Mark dead letters for retry. The command does not process them: running consumers
poll for marked letters, by default every second, and pass them to their usual
handler. Nothing is republished, so other subscribers see nothing. A letter that
succeeds is deleted. One that fails again stays, with the new error.

A retry is out of order: later messages may already have been processed. If the
message has already taken effect, the retry is skipped as a duplicate. Past the
consumer's retention, a letter is rejected as too old if its message time is
known. Otherwise it runs, and an expired record cannot prevent a second effect.

With --wait, the command waits until none of the letters is marked. It exits with
1 if any failed again. When the time is up, it exits with 6 if some are still
marked, or with 4 if the database is unavailable. They stay marked, also after an
interrupt.` + aboutChanges + aboutFilters

// letterRetry is the answer of txidem dead retry.
type letterRetry struct {
	letterChange
	Wait *retryResult `json:"wait,omitempty"`
}

func newDeadRetry(a *app) *cobra.Command {
	r := &letterRetry{letterChange: letterChange{done: "marked for retry"}}
	var wait time.Duration
	c := &cobra.Command{
		Use:   "retry [LETTER...]",
		Short: "Mark dead letters for running consumers to retry",
		Long:  aboutDeadRetry,
		Example: `  txidem dead retry 17 --wait 30s
  txidem dead retry --error 'unknown account #' --dry-run
  txidem dead retry --consumer ledger --all --wait 5min`,
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("wait") && wait == 0 {
				return usage("--wait must be greater than 0")
			}
			return a.withLetters(c, &r.flags, args, func(s selection) error { return r.run(c, a, s, wait) })
		},
	}
	r.addFlags(c)
	c.Flags().Func("wait", "wait up to this `duration` for the retries, and report their results", into(&wait))
	return c
}

func (r *letterRetry) run(c *cobra.Command, a *app, s selection, wait time.Duration) error {
	if err := r.flags.confirm(c, s); err != nil {
		return err
	}
	if wait > 0 && !r.DryRun {
		return r.runAndWait(c, a, s, wait)
	}
	err := r.report(c, a, r, r.apply(c.Context(), s, a.progress("marking"), s.store.Retry))
	if err == nil && r.Letters > 0 && !r.DryRun && !a.json {
		notef(c, "running consumers will pick the letters up. To watch them%s: %s", a.passwordNote(), r.suggest(a, "stats"))
	}
	return err
}

func (r *letterRetry) runAndWait(c *cobra.Command, a *app, s selection, wait time.Duration) error {
	ctx := c.Context()
	w := &retryWatch{store: s.store}
	err := r.apply(ctx, s, a.progress("marking"), w.mark)
	if err == nil {
		r.Wait, err = w.wait(c, a.progress("retrying"), wait)
	}
	switch err = r.report(c, a, r, err); {
	case err != nil:
		return err
	case r.Wait.Marked > 0:
		return fail(Busy, "timed out, and the remaining letters stay marked. Check that a consumer is running for each source%s: %s",
			a.passwordNote(), r.suggest(a, "stats"))
	case r.Wait.FailedAgain > 0:
		return fail(No, "some letters failed again. To see their errors%s: %s", a.passwordNote(), r.suggest(a, "list"))
	default:
		return nil
	}
}

func (r *letterRetry) suggest(a *app, command string) string {
	if r.flags.consumer == "" {
		return a.suggestDead(command)
	}
	return a.suggestDead(command, "--consumer", r.flags.consumer)
}

func (r *letterRetry) text(w *printer) {
	r.letterChange.text(w)
	if r.Wait != nil && r.Letters > 0 {
		w.linef("%s resolved, %s failed again, %s still marked",
			humanize.Comma(r.Wait.Resolved), humanize.Comma(r.Wait.FailedAgain), humanize.Comma(r.Wait.Marked))
	}
}

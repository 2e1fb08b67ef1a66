package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem/deadletter"
)

const aboutChanges = `

Without letter numbers or a filter, the command requires --all. These do not
count as a filter: --consumer, --source, --after, --limit, an --error without a
letter or digit, a --since before 1971, and a --before less than a minute ago.
Filters still apply with --all. It is not an error if no letter matches.

The command commits in batches, and shows a progress bar on a terminal. After an
error or an interrupt, it prints how many letters it is known to have changed.`

// letterChange is what retry and discard share: their flags, and their answer.
type letterChange struct {
	DryRun  bool  `json:"dry_run"`
	Letters int64 `json:"letters"` // that were changed, or would be

	flags letterFlags
	done  string // such as "discarded"
	note  string // why fewer letters matched than the operator may expect
}

func (l *letterChange) addFlags(c *cobra.Command) {
	l.flags.addFlags(c, c.Name()+" at most this `number` of letters, oldest first", "confirm that no filter is needed")
	c.Flags().BoolVar(&l.DryRun, "dry-run", false, "only count the matching letters")
}

// apply calls Store.Retry or Store.Discard, or counts the letters in a dry run.
func (l *letterChange) apply(
	ctx context.Context, s selection, bar *progress, change func(context.Context, deadletter.Filter) (int64, error),
) (err error) {
	defer bar.end()
	defer func() {
		if err == nil {
			l.note = s.shortfall(l.Letters)
		}
	}()
	if l.DryRun {
		l.Letters, err = s.count(ctx)
		return err
	}
	if bar.visible() {
		total, err := s.count(ctx)
		if err != nil {
			return err
		}
		s.filter.Progress = func(changed int64) { bar.set(min(changed, total), total) }
	}
	l.Letters, err = change(ctx, s.filter)
	return stoppedEarly(err)
}

func stoppedEarly(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w (the command stopped early: run it again for the remaining letters)", err)
}

// report prints the answer, also after an error that left some letters changed.
func (l *letterChange) report(c *cobra.Command, a *app, v answer, err error) error {
	if err != nil && l.DryRun {
		return err
	}
	return cmp.Or(err, a.print(c, v))
}

func (l *letterChange) text(w *printer) {
	would := ""
	if l.DryRun {
		would = "would be "
	}
	w.linef("%s%s %s%s", english.Plural(int(l.Letters), "letter", ""), l.flags.ofConsumer(), would, l.done)
	if l.note != "" {
		w.linef("%s", l.note)
	}
}

// shortfall points out a selection that was probably mistyped.
func (s selection) shortfall(matched int64) string {
	named := int64(len(slices.Compact(slices.Sorted(slices.Values(s.filter.IDs)))))
	switch {
	case matched == 0:
		return s.none
	case matched < named && s.filter.Limit == 0:
		return fmt.Sprintf("%d of the %d letter numbers did not match", named-matched, named)
	default:
		return ""
	}
}

// count returns how many letters a change would affect.
func (s selection) count(ctx context.Context) (total int64, err error) {
	groups, err := s.store.Count(ctx, s.filter)
	for _, g := range groups {
		total += g.Letters
	}
	return min(total, cmp.Or(int64(s.filter.Limit), total)), err
}

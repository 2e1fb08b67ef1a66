package cli

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/age"
	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const aboutDeadStats = `Count dead letters by consumer and source, then by cause and error pattern,
largest group first. Counting reads every matching letter, without its content.

  MARKED          letters that are waiting for a retry, or in one
  OLDEST          time since the earliest failure
  DUE FOR         how long a marked letter has waited; if this grows and MARKED
                  does not shrink, no consumer is running for that source
  ERROR PATTERN   the first line of the error, with # for each word that contains
                  a digit; it is quoted, so that you can paste it after --error` + aboutFilters

// groupPage is how many groups stats prints by default.
const groupPage = 20

func newDeadStats(a *app) *cobra.Command {
	var f letterFlags
	c := &cobra.Command{
		Use:     "stats [LETTER...]",
		Short:   "Count dead letters by source, cause and error",
		Long:    aboutDeadStats,
		Example: "  txidem dead stats --consumer ledger --since 1d",
		RunE: func(c *cobra.Command, args []string) error {
			f.limitTo(groupPage)
			return a.withLetters(c, &f, args, func(s selection) error {
				stats := &letterStats{now: s.now, ofConsumer: f.ofConsumer(), none: s.none}
				if err := stats.read(c.Context(), s); err != nil {
					return err
				}
				return a.print(c, stats)
			})
		},
	}
	f.addFlags(c, fmt.Sprintf("print at most this `number` of groups (default %d)", groupPage), "print all groups")
	return c
}

type letterStats struct {
	letterCount
	Sources    []sourceCount `json:"sources"`
	Groups     []errorCount  `json:"groups"`
	MoreGroups bool          `json:"more_groups"` // some were left out

	now        time.Time
	ofConsumer string
	none       string
}

// letterCount describes a set of letters. The times are null if there is no such letter.
type letterCount struct {
	Letters   int64      `json:"letters"`
	Marked    int64      `json:"marked"`
	Oldest    *time.Time `json:"oldest_failed_at"`
	OldestAge int64      `json:"oldest_age_seconds"`
	DueSince  *time.Time `json:"due_since"`
}

type sourceCount struct {
	Consumer string `json:"consumer"`
	Source   string `json:"source"`
	letterCount
}

type errorCount struct {
	sourceCount
	Cause   txidem.Cause `json:"cause"`
	Pattern string       `json:"pattern"`
}

func (c *letterCount) add(g deadletter.Group, now time.Time) {
	c.Letters, c.Marked = c.Letters+g.Letters, c.Marked+g.Marked
	c.Oldest, c.DueSince = earlier(c.Oldest, g.Oldest), earlier(c.DueSince, g.DueSince)
	c.OldestAge = max(c.OldestAge, int64(now.Sub(g.Oldest).Seconds()))
}

// earlier ignores a nil or zero time.
func earlier(current *time.Time, t time.Time) *time.Time {
	if t.IsZero() || current != nil && current.Before(t) {
		return current
	}
	t = t.UTC()
	return &t
}

func newSourceCount(g deadletter.Group, now time.Time) sourceCount {
	c := sourceCount{Consumer: g.Consumer, Source: g.Source}
	c.add(g, now)
	return c
}

func (l *letterStats) read(ctx context.Context, s selection) error {
	sources, err := s.store.Count(ctx, s.filter)
	if err != nil {
		return err
	}
	l.Sources, l.Groups = []sourceCount{}, []errorCount{}
	for _, g := range sources {
		l.add(g, s.now)
		l.Sources = append(l.Sources, newSourceCount(g, s.now))
	}
	limit := min(cmp.Or(s.filter.Limit, math.MaxInt), math.MaxInt-1)
	s.filter.Limit = limit + 1
	groups, err := s.store.Groups(ctx, s.filter)
	l.MoreGroups = len(groups) > limit
	for _, g := range groups[:min(len(groups), limit)] {
		l.Groups = append(l.Groups, errorCount{sourceCount: newSourceCount(g, s.now), Cause: g.Cause, Pattern: g.Pattern})
	}
	return err
}

func (l *letterStats) text(w *printer) {
	if l.Letters == 0 {
		w.linef("%s", l.none)
		return
	}
	w.linef("%s%s, %s marked for retry; the oldest failed %s ago", english.Plural(int(l.Letters), "dead letter", ""), l.ofConsumer,
		humanize.Comma(l.Marked), l.since(l.Oldest))
	w.linef("")
	rows := [][]any{{"CONSUMER", "SOURCE", "LETTERS", "MARKED", "OLDEST", "DUE FOR"}}
	for _, c := range l.Sources {
		rows = append(rows, []any{c.Consumer, c.Source, c.Letters, c.Marked, l.since(c.Oldest), l.since(c.DueSince)})
	}
	w.table(rows)
	w.linef("")
	rows = [][]any{{"LETTERS", "OLDEST", "CONSUMER", "SOURCE", "CAUSE", "ERROR PATTERN"}}
	for _, g := range l.Groups {
		rows = append(rows, []any{g.Letters, l.since(g.Oldest), g.Consumer, g.Source, cmp.Or(g.Cause, "-"), quote.Shell(g.Pattern)})
	}
	w.table(rows)
	if l.MoreGroups {
		w.linef("more groups were left out: raise --limit, or use --all")
	}
}

func (l *letterStats) since(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return age.String(l.now.Sub(*t))
}

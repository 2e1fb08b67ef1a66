package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem"
)

// question is what seen or replay-check asks about each message.
type question struct {
	ask func(v *verdict, ctx context.Context, pool *pgxpool.Pool, guard *txidem.Guard, config *txidem.Config) error
	yes string // the verdict that exits with 0
}

// verdicts is the answer for a list of ids.
type verdicts struct {
	Messages []*verdict     `json:"messages"`
	Summary  map[string]int `json:"summary"` // number of messages by verdict
}

func (v *verdicts) text(w *printer) {
	for _, one := range v.Messages {
		w.linef("%s: %s", one.ID, one.Verdict)
	}
}

// inspect answers the question for one id, or for a list.
func (a *app) inspect(c *cobra.Command, r *role, args []string, q question) error {
	ctx := c.Context()
	ids, err := r.ids(c, args, maxInspectIDs)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return usage("standard input contains no ids")
	}
	return r.withGuard(c, a, ids, func(pool *pgxpool.Pool, config *txidem.Config, guard *txidem.Guard) error {
		all, err := q.askAll(ctx, pool, guard, config, ids, a.progress("checking"))
		if err != nil {
			return err
		}
		if _, named := r.retention[r.consumer]; !named && len(r.retention) > 0 {
			notef(c, "warning: --retention does not include consumer %q, so its records are treated as never expiring", r.consumer)
		}
		yes := all.Summary[q.yes] == len(ids)
		if args[0] != fromStdin {
			return a.answer(c, all.Messages[0], yes)
		}
		defer a.summarize(c, len(ids), all.Summary)
		return a.answer(c, all, yes)
	})
}

func (q question) askAll(
	ctx context.Context, pool *pgxpool.Pool, guard *txidem.Guard, config *txidem.Config, ids []string, bar *progress,
) (*verdicts, error) {
	defer bar.end()
	all := &verdicts{Summary: map[string]int{}}
	for i, id := range ids {
		v := &verdict{ID: id, Consumer: config.Consumer}
		if err := q.ask(v, ctx, pool, guard, config); err != nil {
			return nil, err
		}
		all.Messages = append(all.Messages, v)
		all.Summary[v.Verdict]++
		bar.set(int64(i+1), int64(len(ids)))
	}
	if slices.ContainsFunc(all.Messages, func(v *verdict) bool { return v.Record != nil || !v.isNew() }) {
		return all, nil
	}
	return all, known(ctx, pool, config)
}

// summarize counts the ids of a list by outcome. It writes to the standard error, so that the output has one line per id.
func (a *app) summarize(c *cobra.Command, total int, counts map[string]int) {
	if a.json {
		return
	}
	parts := []string{fmt.Sprintf("ids: %d", total)}
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s: %d", outcome, counts[outcome]))
	}
	notef(c, "%s", strings.Join(parts, "; "))
}

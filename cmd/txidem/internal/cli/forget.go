package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

const aboutForget = `Removes the records of messages, so that the next delivery of each runs the handler again. To have a
message replayed:

  1. txidem forget --consumer ledger ID
  2. have the broker deliver it again: redrive it from the dead letter queue, or publish it with the same id

The first effect is still there: the handler has to bear that, or undo it before. Between the two steps the message can also
run by a late copy of it; then what you deliver is a duplicate. A message that is older than the retention is parked instead
of processed, where its time is known. Guard.Replay in a service has neither problem.

A copy that is being processed at this moment is waited for, for --wait at most. When it commits in that time its record is
removed too, and the next delivery repeats its effect. When it does not, nothing is removed, the copy goes on undisturbed,
and the command ends with 6: try again when it is done.

A message without a record is no error. A list has at most 5,000,000 ids and is removed in batches, with a progress bar on a
terminal. --processed-from and --processed-to forget everything that was processed in a span of time instead, and leave
messages in flight alone.` + aboutIDs

func newForget(a *app) *cobra.Command {
	var r role
	var between span
	var dryRun bool
	c := &cobra.Command{
		Use:   "forget ID...",
		Short: "Have messages processed once more",
		Long:  aboutForget,
		Example: `  txidem forget --consumer ledger 0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f
  txidem forget --consumer ledger --dry-run - < ids.txt
  txidem forget --consumer ledger --processed-from 2026-01-31T12:00:00Z --processed-to 2026-01-31T13:00:00Z`,
		Args: func(_ *cobra.Command, args []string) error {
			if between.given() == (len(args) > 0) {
				return usage("txidem forget takes the ids of messages, or a span of time: see txidem forget --help")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if between.given() {
				return a.forgetBetween(c, &r, &between, dryRun)
			}
			return a.forget(c, &r, args, dryRun)
		},
	}
	r.addMessageFlags(c)
	between.addFlags(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say which have a record, or how many there are")
	return c
}

// listGCPercent keeps the heap close to the size of the id list. Go's default lets it grow to twice that.
const listGCPercent = 50

func (a *app) forget(c *cobra.Command, r *role, args []string, dryRun bool) error {
	ctx := c.Context()
	debug.SetGCPercent(listGCPercent)
	ids, err := r.ids(c, args, maxForgetIDs)
	if err != nil {
		return err
	}
	return r.withGuard(c, a, ids, func(pool *pgxpool.Pool, config *txidem.Config, guard *txidem.Guard) error {
		f := &forgetAnswer{dryRun: dryRun, ids: ids, outcomes: make([]forgetOutcome, len(ids))}
		err := f.run(ctx, guard, a.progress("forgetting"))
		if err == nil && f.counts[noRecord] == len(ids) {
			err = known(ctx, pool, config)
		}
		if err == nil && layout.Of(config.Layout).TimeInKey() {
			err = f.mistimed(ctx, pool, config)
		}
		if n := f.counts[skipped]; err == nil && n > 0 {
			err = fail(Busy, "%s in flight: try again later", english.Plural(n, "message is", "messages are"))
		}
		if slices.Contains(args, fromStdin) {
			defer a.summarize(c, len(ids), f.summary())
		}
		return errors.Join(a.print(c, f), err)
	})
}

func (f *forgetAnswer) run(ctx context.Context, guard *txidem.Guard, bar *progress) error {
	defer bar.end()
	var done int64
	return guard.ForgetEach(ctx, f.ids, txidem.ForgetOptions{DryRun: f.dryRun}, func(r txidem.ForgetResult) {
		f.add(r)
		if done++; done%100 == 0 { // updating the bar costs more than removing a record
			bar.set(done, int64(len(f.ids)))
		}
	})
}

// mistimed returns an error when a message was not found because its record has another time.
func (f *forgetAnswer) mistimed(ctx context.Context, pool *pgxpool.Pool, config *txidem.Config) error {
	for batch := range slices.Chunk(slices.Collect(f.with(noRecord)), lookupBatch) {
		records, err := readValue[map[string]json.RawMessage](ctx, pool, render(timesQuery, config), batch, config.Consumer)
		if err != nil {
			return fmt.Errorf("looking for records with another time: %w", err)
		}
		for _, id := range batch {
			if other := otherTime(config, id, records[id]); other != "" {
				return fail(Unknown, "the record of %q has the time %s and stays: --made has to say that time", id, other)
			}
		}
	}
	return nil
}

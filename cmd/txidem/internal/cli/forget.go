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

const aboutForget = `Delete the records of messages, so that their next delivery runs the handler
again. To reprocess a message:

  1. Run txidem forget --consumer ledger ID.
  2. Redrive the message from the dead-letter queue, or publish it again with
     the same id.

The original effect is not undone. Undo it first, or make sure that the handler
can apply it again safely. If a late duplicate arrives between the two steps, it
is processed and your redelivery is skipped. If the message's time is known and
is older than the retention, the redelivery is dead-lettered. Calling
Guard.Replay from a service avoids these two cases.

If a delivery is in progress, the command waits for up to --wait. When the
delivery commits in time, its record is deleted too. Otherwise the delivery
continues, that id is skipped, and the command exits with 6.

An id without a record is not an error, but the command exits with 5 if the
consumer has no records at all. A list can contain up to 5,000,000 ids and is
deleted in batches.

To forget all messages processed in a time range, pass --processed-from and
--processed-to instead of ids. This skips deliveries that are in progress.` + aboutIDs

func newForget(a *app) *cobra.Command {
	var r role
	var between span
	var dryRun bool
	c := &cobra.Command{
		Use:   "forget ID...",
		Short: "Delete records so that messages can be processed again",
		Long:  aboutForget,
		Example: `  txidem forget --consumer ledger 0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f
  txidem forget --consumer ledger --dry-run - < ids.txt
  txidem forget --consumer ledger --processed-from 2026-01-31T12:00:00Z --processed-to 2026-01-31T13:00:00Z`,
		Args: func(_ *cobra.Command, args []string) error {
			if between.given() == (len(args) > 0) {
				return usage("txidem forget takes either message ids or a time range: see txidem forget --help")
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
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted")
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
			return fmt.Errorf("checking the message times: %w", err)
		}
		for _, id := range batch {
			if other := otherTime(config, id, records[id]); other != "" {
				return fail(Unknown, "the record of %q has the message time %s and was not deleted: pass "+
					"that time with --made", id, other)
			}
		}
	}
	return nil
}

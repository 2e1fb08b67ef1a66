package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem"
)

const aboutSweep = `Delete the expired records of the consumers listed in --retention, and print
each consumer's cutoff time. A record is deleted once it is older than the
retention plus a margin of about five minutes. Messages in progress are not
affected.

Each retention must match the service's Config.Retention. A shorter one deletes
records that are still needed, so redelivered messages can be processed twice.
A BabelQueue table stores an expiry in each record and ignores --retention.

Run the command hourly, unless a service runs Guard.RunSweeper. It works in
transactions of about 50 ms while consumers keep running, and is safe to
interrupt. For a partitioned table, use txidem maintain instead.

It warns about a consumer that has no records, and exits with:

  2   if a consumer has two different retentions, or an ambiguous retention such
      as 12m (minutes) would delete records that are more than a day old: write
      12mo or 12min. Nothing is deleted.
  5   if none of the consumers to sweep has records but an unlisted one does,
      which suggests a misspelled name
  6   if another sweep of the same consumer is in progress`

func newSweep(a *app) *cobra.Command {
	var retention retentions
	var dryRun bool
	c := &cobra.Command{
		Use:     "sweep",
		Short:   "Delete expired records",
		Long:    aboutSweep,
		Example: "  txidem sweep --retention ledger=365d --retention email=30d",
		Args:    exactly(0, "no arguments"),
		RunE:    func(c *cobra.Command, _ []string) error { return a.sweep(c, retention, dryRun) },
	}
	retention.addFlag(c.Flags())
	c.Flags().BoolVar(&dryRun, "dry-run", false, "count expired records without deleting them (scans the whole table)")
	return c
}

// swept is what became of one consumer's expired records.
type swept struct {
	Consumer string `json:"consumer"`
	Removed  int64  `json:"removed"` // at least, where a connection broke; with --dry-run: would be removed
	Busy     bool   `json:"busy"`    // another sweep is at work

	Cutoff    *time.Time `json:"cutoff,omitempty"`     // older records had expired when the command started
	NoRecords bool       `json:"no_records,omitempty"` // the consumer had none at all
}

type sweepAnswer struct {
	DryRun    bool    `json:"dry_run"`
	Consumers []swept `json:"consumers"`
}

func (s *sweepAnswer) text(w *printer) {
	for _, one := range s.Consumers {
		consumer := cmp.Or(one.Consumer, "all")
		records := english.Plural(int(one.Removed), "record", "")
		switch {
		case one.Busy:
			w.linef("%s: locked by another process, %s removed", consumer, records)
		case s.DryRun:
			w.linef("%s: %s would be removed", consumer, records)
		default:
			w.linef("%s: %s removed", consumer, records)
		}
		if one.Cutoff != nil {
			w.linef("  cutoff: %s", moment(one.Cutoff))
		}
	}
}

func (a *app) sweep(c *cobra.Command, retention retentions, dryRun bool) error {
	ctx := c.Context()
	return a.onTable(ctx, func(pool *pgxpool.Pool, config *txidem.Config) error {
		plan, err := planSweep(c, pool, config, retention)
		if err != nil {
			return err
		}
		s := &sweepAnswer{DryRun: dryRun, Consumers: []swept{}}
		if dryRun {
			err = s.count(ctx, pool, config, retention, plan)
		} else {
			err = s.sweep(ctx, a, plan)
		}
		return errors.Join(a.print(c, s), err)
	})
}

// plannedSweep is the sweep of one consumer.
type plannedSweep struct {
	swept
	guard *txidem.Guard
}

// planSweep validates the retentions of all consumers, before any record is counted or removed.
func planSweep(c *cobra.Command, pool *pgxpool.Pool, table *txidem.Config, given retentions) ([]plannedSweep, error) {
	r := given.expiring(table)
	if len(r) == 0 {
		return nil, usage("--retention must include a consumer whose records expire, such as ledger=365d")
	}
	absent, err := r.findAbsent(c.Context(), pool, table, given)
	switch {
	case err != nil:
		return nil, err
	case len(absent.consumers) == len(r) && absent.unnamed != nil:
		return nil, fail(Unknown, "%s", absent)
	}
	if err := r.checkExpiry(c.Context(), pool, table); err != nil {
		return nil, err
	}
	now, err := readValue[int64](c.Context(), pool, nowQuery)
	if err != nil {
		return nil, fmt.Errorf("reading the server's clock: %w", err)
	}
	var plan []plannedSweep
	for _, consumer := range r.consumers() {
		config := *table
		config.Consumer, config.Retention = cmp.Or(consumer, "all"), r[consumer].length
		guard, err := txidem.New(pool, &config)
		if err != nil {
			return nil, err
		}
		cutoff := time.Unix(now-sweepAge(config, r[consumer]), 0).UTC()
		one := swept{Consumer: consumer, Cutoff: &cutoff, NoRecords: slices.Contains(absent.consumers, consumer)}
		plan = append(plan, plannedSweep{one, guard})
	}
	if len(absent.consumers) > 0 && layout.Of(table.Layout).ConsumerInKey() {
		notef(c, "warning: %s", absent)
	}
	return plan, warnHorizon(c, pool, table)
}

// warnHorizon warns if the horizon table exists but the sweep will not be recorded in it.
func warnHorizon(c *cobra.Command, pool *pgxpool.Pool, table *txidem.Config) error {
	if !layout.Of(table.Layout).Supports(layout.Horizon) {
		return nil
	}
	horizon := sqlgen.Qualify(table.Schema, sqlgen.HorizonTable(table.Table))
	closed, err := readValue[bool](c.Context(), pool, closedHorizonQuery, horizon)
	if err != nil {
		return fmt.Errorf("checking the horizon table: %w", err)
	}
	if closed {
		notef(c, "warning: this role cannot advance %s, so a swept message can run again on an instance with a longer retention: "+
			"run txidem doctor for the fix", horizon)
	}
	return nil
}

// sweep sweeps the consumers one after another.
func (s *sweepAnswer) sweep(ctx context.Context, a *app, plan []plannedSweep) error {
	busy := false
	for _, one := range plan {
		bar := a.progress("sweeping " + one.Consumer)
		result, err := one.guard.Sweep(ctx, txidem.SweepOptions{Progress: bar.sweep})
		bar.end()
		one.Removed, one.Busy = result.Deleted, result.Busy
		s.Consumers = append(s.Consumers, one.swept)
		if err != nil {
			return err
		}
		busy = busy || result.Busy
	}
	if busy {
		return fail(Busy, "another sweep is in progress: let it finish, or try again later")
	}
	return nil
}

// count fills in what a sweep would remove.
func (s *sweepAnswer) count(ctx context.Context, pool *pgxpool.Pool, table *txidem.Config, r retentions, plan []plannedSweep) error {
	all, err := consumersOf(ctx, pool, table, r, 100)
	for _, one := range plan {
		for _, found := range all {
			if found.Consumer == one.Consumer {
				one.Removed = *found.Expired
			}
		}
		s.Consumers = append(s.Consumers, one.swept)
	}
	return err
}

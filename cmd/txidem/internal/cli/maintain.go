package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const aboutMaintain = `Create upcoming partitions, and drop those older than the longest retention.
A partitioned table cannot accept a message until its partition exists. The
command also revokes privileges on partitions that exceed those on the table.

Run it as the table's owner: once after txidem migrate up, and then hourly
unless a service runs migrations.RunMaintainer. It blocks only deliveries of
expired messages, for at most half a second.

List every consumer in --retention, starting with the first run. Only the first
run creates past partitions, going back as far as the longest retention. If any
retention is 0, nothing is dropped.

An expired partition is kept if it contains a record of an unlisted consumer, or
for up to a day longer if it contains a leased message. --only-these skips that
scan and drops such records too.

A retention such as 12m means minutes: write 12mo or 12min to be explicit. If an
ambiguous retention would drop that consumer's records in a partition that
expired more than two days ago, the command creates partitions, drops none and
exits with 2.`

func newMaintain(a *app) *cobra.Command {
	var o migrations.MaintainOptions
	var retention retentions
	var ahead string
	c := &cobra.Command{
		Use:     "maintain",
		Short:   "Create upcoming partitions and drop expired ones",
		Long:    aboutMaintain,
		Example: "  txidem maintain --partition-by week --retention ledger=365d --retention email=30d",
		Args:    exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			var err error
			if o.Ahead, err = parse.Duration(ahead); err != nil {
				return usage("--ahead: %w", err)
			}
			o.Retention = retention.lengths()
			return a.maintain(c, o, retention)
		},
	}
	retention.addFlag(c.Flags())
	a.addPartitionBy(c, c.Flags())
	c.Flags().StringVar(&ahead, "ahead", "14d", "create partitions for this `duration` into the future")
	c.Flags().BoolVar(&o.OnlyThese, "only-these", false, "assume that --retention lists every consumer, and drop without scanning")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what would be created, dropped and revoked")
	return c
}

type maintainAnswer struct {
	DryRun  bool            `json:"dry_run"`
	Created []string        `json:"created"`
	Dropped []string        `json:"dropped"`
	Kept    []keptPartition `json:"kept"`
	Revoked []revocation    `json:"revoked"`
}

type revocation struct {
	Partition  string   `json:"partition"`
	Grantee    string   `json:"grantee"`
	Privileges []string `json:"privileges"`
}

type keptPartition struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

func newMaintainAnswer(report migrations.MaintainReport, dryRun bool) *maintainAnswer {
	m := &maintainAnswer{
		DryRun: dryRun, Created: orEmpty(report.Created), Dropped: orEmpty(report.Dropped), Kept: []keptPartition{}, Revoked: []revocation{},
	}
	for _, kept := range report.Kept {
		m.Kept = append(m.Kept, keptPartition(kept))
	}
	for _, revoked := range report.Revoked {
		m.Revoked = append(m.Revoked, revocation(revoked))
	}
	return m
}

func (m *maintainAnswer) changed() bool { return len(m.Created)+len(m.Dropped)+len(m.Revoked) > 0 }

func (m *maintainAnswer) text(w *printer) {
	would := ""
	if m.DryRun {
		would = "would be "
	}
	for _, name := range m.Created {
		w.linef("%s: %screated", name, would)
	}
	for _, name := range m.Dropped {
		w.linef("%s: %sdropped", name, would)
	}
	for _, kept := range m.Kept {
		w.linef("%s: kept: %s", kept.Name, kept.Reason)
	}
	for _, r := range m.Revoked {
		w.linef("%s: %s %srevoked from %s", r.Partition, strings.Join(r.Privileges, ", "), would, r.Grantee)
	}
	if !m.changed() && len(m.Kept) == 0 {
		w.linef("nothing to do")
	}
}

func (a *app) maintain(c *cobra.Command, o migrations.MaintainOptions, retention retentions) error {
	config, err := a.migrations()
	if err != nil {
		return err
	}
	if config.PartitionBy == 0 {
		return usage("--partition-by is required: pass the table's partition interval, or use txidem sweep if it is not partitioned")
	}
	if len(o.Retention) == 0 {
		return usage("--retention is required: list every consumer of the table, such as ledger=365d, or ledger=0 for no expiry")
	}
	return a.onTable(c.Context(), func(pool *pgxpool.Pool, table *txidem.Config) error {
		first, err := readValue[bool](c.Context(), pool, noPartitionsQuery, qualified(table))
		if err != nil {
			return fmt.Errorf("checking for existing partitions: %w", err)
		}
		stopped := retention.checkUnits(func(consumer string) (bool, error) {
			return a.dropsOverdue(c.Context(), pool, table, config, o, consumer)
		})
		if stopped != nil && !first { // a first run has nothing to drop, and needs the retentions for past partitions
			o.Retention = nil // drop nothing, but create the partitions that deliveries need
		}
		report, err := migrations.Maintain(c.Context(), pool, config, o)
		m := newMaintainAnswer(report, o.DryRun)
		switch err = cmp.Or(err, stopped); {
		case err != nil && !m.changed():
			return err
		case first:
			retention.warnUnits(c, "and only this first run creates past partitions")
		case len(m.Dropped) > 0:
			retention.warnUnits(c, "and partitions are dropped accordingly")
		}
		return errors.Join(a.print(c, m), err)
	})
}

// dropsOverdue reports whether maintenance would drop records of the consumer with a partition that expired more than two days
// ago. A job that runs at least daily with an unchanged retention drops it sooner.
func (a *app) dropsOverdue(
	ctx context.Context, pool *pgxpool.Pool, table *txidem.Config, config *migrations.Config, o migrations.MaintainOptions, consumer string,
) (bool, error) {
	o.DryRun = true
	report, err := migrations.Maintain(ctx, pool, config, o)
	if err != nil || len(report.Dropped) == 0 {
		return false, err
	}
	age := sqlgen.Seconds(slices.Max(slices.Collect(maps.Values(o.Retention))) + 2*day)
	return readValue[bool](ctx, pool, render(olderInPartitionsQuery, table), consumer, age, report.Dropped, a.partitionBy)
}

// orEmpty makes an empty list in JSON of none.
func orEmpty(list []string) []string { return append([]string{}, list...) }

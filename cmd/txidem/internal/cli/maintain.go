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

const aboutMaintain = `Looks after a table that was made with --partition-by: it makes partitions for the coming days,
without which no message can be processed, and drops those that are older than the longest retention.

Name every consumer of the table from the first run on. The first run also makes the partitions of the past, as far back as
the longest retention, and no later one does. A partition that holds a record of another consumer is kept. With a consumer
that keeps its records for ever, nothing is dropped. Privileges on a partition that exceed those on the table are revoked.

A retention such as 12m means minutes: write 12mo or 12min. If it would drop a partition with that consumer's records more
than two days after the partition expired, the command still creates partitions, but drops none and exits with 2.

No delivery waits for it. Run it once after migrate up, before the first message, and then once an hour, as a cron job, where
no service runs migrations.RunMaintainer. The role must own the table.`

func newMaintain(a *app) *cobra.Command {
	var o migrations.MaintainOptions
	var retention retentions
	var ahead string
	c := &cobra.Command{
		Use:     "maintain",
		Short:   "Make partitions ahead, and drop those that have expired",
		Long:    aboutMaintain,
		Example: "  txidem maintain --partition-by week --retention ledger=365d --retention email=30d",
		Args:    exactly(0, "no argument"),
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
	c.Flags().StringVar(&ahead, "ahead", "14d", "how long messages find their partitions without another run")
	c.Flags().BoolVar(&o.OnlyThese, "only-these", false, "no other consumer uses the table: drop without reading")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "only say what would be made, dropped and revoked")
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
		w.linef("%s: %smade", name, would)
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
		return usage("--partition-by is needed: what the table was made with; a table without partitions has txidem sweep instead")
	}
	if len(o.Retention) == 0 {
		return usage("--retention has to name every consumer of the table, like ledger=365d, or ledger=0 for ever")
	}
	return a.onTable(c.Context(), func(pool *pgxpool.Pool, table *txidem.Config) error {
		first, err := readValue[bool](c.Context(), pool, noPartitionsQuery, qualified(table))
		if err != nil {
			return fmt.Errorf("looking for partitions: %w", err)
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
			retention.warnUnits(c, "and no later run creates older partitions than this first run")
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

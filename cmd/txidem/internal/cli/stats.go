package cli

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

const aboutStats = `Show the size of the table, each consumer's records by age, and the transactions
that hold or wait for a claim.

  CLAIMS/MIN   messages processed per minute, averaged over the last ten minutes
  HELD         messages that are leased, or were claimed and then abandoned
  EXPIRED      records that a sweep would delete, given --retention; if this
               keeps growing, check that sweep or maintain is running
  in use       share of the space that live records need, estimated from ANALYZE
               statistics; about two thirds is normal for an index of random ids

Counting scans the whole table. For a faster estimate, use --sample 1 to read 1%
of its pages.`

func newStats(a *app) *cobra.Command {
	var retention retentions
	var sample float64
	c := &cobra.Command{
		Use:     "stats",
		Short:   "Show record counts, table size and active transactions",
		Long:    aboutStats,
		Example: "  txidem stats --retention ledger=365d --retention email=30d",
		Args:    exactly(0, "no arguments"),
		RunE:    func(c *cobra.Command, _ []string) error { return a.stats(c, retention, sample) },
	}
	retention.addFlag(c.Flags())
	c.Flags().Float64Var(&sample, "sample", 100, "`percentage` of the table to read")
	return c
}

// consumerStats are the records of one consumer, as consumersQuery counts them.
type consumerStats struct {
	Consumer       string     `json:"consumer"` // empty for the table of BabelQueue, which has none
	Records        int64      `json:"records"`
	LastTenMinutes int64      `json:"last_ten_minutes"`
	LastHour       int64      `json:"last_hour"`
	LastDay        int64      `json:"last_day"`
	LastWeek       int64      `json:"last_week"`
	LastMonth      int64      `json:"last_month"` // 30 days
	Held           int64      `json:"held"`
	Expired        *int64     `json:"expired"` // null where the retention was not given
	OldestExpired  *time.Time `json:"oldest_expired"`
}

// scale makes estimates of what was counted in a sample.
func (s *consumerStats) scale(percent float64) {
	for _, n := range []*int64{
		&s.Records, &s.LastTenMinutes, &s.LastHour, &s.LastDay, &s.LastWeek, &s.LastMonth, &s.Held, s.Expired,
	} {
		*n = int64(float64(*n) * 100 / percent)
	}
}

// sizeStats is how large the table is, as sizeQuery says. What is needed is nil without statistics of ANALYZE.
type sizeStats struct {
	TotalBytes  uint64     `json:"total_bytes"`
	TableBytes  uint64     `json:"table_bytes"`
	IndexBytes  uint64     `json:"index_bytes"`
	TableNeeds  *uint64    `json:"table_needs_bytes"`
	IndexNeeds  *uint64    `json:"index_needs_bytes"`
	DeadRecords int64      `json:"dead_records"`
	LastVacuum  *time.Time `json:"last_vacuum"`
}

type statsAnswer struct {
	Table     string          `json:"table"`
	Sample    float64         `json:"sample_percent"`
	Consumers []consumerStats `json:"consumers"`
	Size      sizeStats       `json:"size"`
	AtWork    []work          `json:"at_work"`
}

func (a *app) stats(c *cobra.Command, retention retentions, sample float64) error {
	if math.IsNaN(sample) || sample <= 0 || sample > 100 {
		return usage("--sample must be greater than 0 and at most 100, not %g", sample)
	}
	ctx := c.Context()
	return a.onTable(ctx, func(pool *pgxpool.Pool, config *txidem.Config) error {
		s := &statsAnswer{Table: qualified(config), Sample: sample}
		var err error
		if s.AtWork, err = atWork(ctx, pool, config); err != nil {
			return fmt.Errorf("listing active transactions: %w", err)
		}
		if s.Size, err = sizeOf(ctx, pool, config); err != nil {
			return fmt.Errorf("reading the table size: %w", err)
		}
		if s.Consumers, err = consumersOf(ctx, pool, config, retention, sample); err != nil {
			return err
		}
		for i := range s.Consumers {
			if _, known := retention[s.Consumers[i].Consumer]; !known && layout.Of(config.Layout).Expiry != layout.ByColumn {
				s.Consumers[i].Expired = nil
			}
		}
		return a.print(c, s)
	})
}

func sizeOf(ctx context.Context, pool *pgxpool.Pool, config *txidem.Config) (size sizeStats, err error) {
	err = reading(ctx, pool, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, sizeQuery, qualified(config))
		if err == nil {
			size, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[sizeStats])
		}
		return err
	})
	return size, err
}

// consumersOf counts the records of each consumer.
func consumersOf(
	ctx context.Context, pool *pgxpool.Pool, config *txidem.Config, retention retentions, sample float64,
) ([]consumerStats, error) {
	var names []string
	var seconds []int64
	for consumer, p := range retention.expiring(config) {
		names, seconds = append(names, consumer), append(seconds, sweepAge(*config, p))
	}
	part := ""
	if sample < 100 {
		part = fmt.Sprintf(" TABLESAMPLE SYSTEM (%g)", sample)
	}
	var all []consumerStats
	err := reading(ctx, pool, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, render(strings.ReplaceAll(consumersQuery, "{sample}", part), config), names, seconds)
		if err == nil {
			all, err = pgx.CollectRows(rows, pgx.RowToStructByPos[consumerStats])
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("counting records: %w", err)
	}
	for i := range all {
		all[i].scale(sample)
	}
	return all, nil
}

func (s *statsAnswer) text(w *printer) {
	w.linef("%s: %s", s.Table, humanize.IBytes(s.Size.TotalBytes))
	w.linef("  records %s%s, index %s%s, %d dead records, last vacuum %s",
		humanize.IBytes(s.Size.TableBytes), inUse(s.Size.TableNeeds, s.Size.TableBytes),
		humanize.IBytes(s.Size.IndexBytes), inUse(s.Size.IndexNeeds, s.Size.IndexBytes),
		s.Size.DeadRecords, moment(s.Size.LastVacuum))
	w.linef("")
	rows := [][]any{{"CONSUMER", "RECORDS", "CLAIMS/MIN", "1 HOUR", "1 DAY", "7 DAYS", "30 DAYS", "HELD", "EXPIRED", "OLDEST EXPIRED"}}
	for _, c := range s.Consumers {
		expired := "-"
		if c.Expired != nil {
			expired = strconv.FormatInt(*c.Expired, 10)
		}
		rows = append(rows, []any{
			cmp.Or(c.Consumer, "all"), c.Records, fmt.Sprintf("%.1f", float64(c.LastTenMinutes)/10),
			c.LastHour, c.LastDay, c.LastWeek, c.LastMonth, c.Held, expired, moment(c.OldestExpired),
		})
	}
	w.table(rows)
	if len(s.AtWork) > 0 {
		w.linef("")
		w.linef("active transactions:")
		printWork(w, s.AtWork)
	}
}

// inUse says how much of some bytes is needed.
func inUse(needs *uint64, has uint64) string {
	if needs == nil || *needs == 0 || has == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d%% in use)", min(100, 100**needs/has))
}

func moment(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

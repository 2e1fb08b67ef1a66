package cli

import (
	"context"
	"errors"

	"github.com/dustin/go-humanize/english"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

const aboutImport = `Copies the live records of the table that --former names into the one that --table names, for one
consumer, while messages are delivered. Both are in the schema that --schema names. No id is forgotten in this order:

  1. txidem migrate up
  2. Roll out a Config with Former: "babelqueue_idempotency" and the Retention, which knows both tables. Instances with
     the old one work beside it.
  3. When the last instance with the old one has ended: txidem import, with the same --consumer and --retention.
  4. When nothing is left: roll out the Config without Former, and drop the former table when the last instance with it
     has ended.

The table of BabelQueue's PHP store (bq_idempotency) is recognized too. Its completed messages are copied, and those that a
PHP worker still holds are counted as left.

A plain table of txidem is copied into one in partitions in the same way, after txidem maintain; that needs --id-time.
Records that could not be copied are counted as left: keep Former until the retention has passed. It goes by small steps
beside deliveries, and can be interrupted and repeated.

It exits with 1 if records were left, and with 2 if a retention such as 12m (minutes) would skip records that are more than a
day old: write 12mo or 12min. It warns if the former table only has records of other consumers.`

func newImport(a *app) *cobra.Command {
	var r role
	var dryRun bool
	c := &cobra.Command{
		Use:     "import",
		Short:   "Copy the records of BabelQueue, or of a plain table, into this one",
		Long:    aboutImport,
		Example: "  txidem import --former babelqueue_idempotency --consumer ledger --retention ledger=30d",
		Args:    exactly(0, "no argument"),
		RunE:    func(c *cobra.Command, _ []string) error { return a.importRecords(c, &r, dryRun) },
	}
	r.addFlags(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only count the live records of the former table")
	return c
}

type importAnswer struct {
	DryRun bool  `json:"dry_run"`
	Copied int64 `json:"copied"` // with --dry-run: live in the former table, copied before or not
	Left   int64 `json:"left"`
}

func (i *importAnswer) text(w *printer) {
	if i.DryRun {
		w.linef("%s in the former table", english.Plural(int(i.Copied), "live record", ""))
		return
	}
	w.linef("%s copied, %d left", english.Plural(int(i.Copied), "record", ""), i.Left)
}

func (a *app) importRecords(c *cobra.Command, r *role, dryRun bool) error {
	if r.former == "" {
		return usage("--former is needed: the table whose records are to be copied, like babelqueue_idempotency")
	}
	if _, said := r.retention[r.consumer]; !said {
		return usage("--retention has to name the consumer, as its Config does: the records are copied so that they expire when " +
			"they would have; ledger=0 is for ever")
	}
	ctx := c.Context()
	return r.withGuard(c, a, nil, func(pool *pgxpool.Pool, into *txidem.Config, guard *txidem.Guard) error {
		if layout.Of(into.Layout).TimeInKey() && r.idTime == "" {
			return usage("%s is in partitions by the time of the messages: --id-time has to say it", qualified(into))
		}
		countLive, err := a.checkFormer(c, pool, into, r)
		if err != nil {
			return err
		}
		if dryRun {
			live, err := countLive()
			return errors.Join(err, a.print(c, &importAnswer{DryRun: true, Copied: live}))
		}
		i, err := move(ctx, guard, a.progress("copying"))
		if err != nil {
			return errors.Join(a.print(c, i), err)
		}
		return a.answer(c, i, i.Left == 0)
	})
}

// checkFormer validates the import from the former table, and returns a function that counts its live records.
func (a *app) checkFormer(c *cobra.Command, pool *pgxpool.Pool, into *txidem.Config, r *role) (countLive func() (int64, error), err error) {
	ctx := c.Context()
	config, php, err := a.formerConfig(ctx, pool, r.former)
	if err != nil {
		return nil, err
	}
	expected := layout.Of(into.Layout).Replaces // not nil, because txidem.New has accepted Former
	switch {
	case layout.Of(config.Layout).ProcessedColumn != expected.ProcessedColumn:
		return nil, fail(Failed, "cannot import %q into %s: a plain table imports from BabelQueue's, and a partitioned table from "+
			"a plain one; correct --former or --table", r.former, qualified(into))
	case php:
		query := render(phpLiveQuery, config)
		return func() (int64, error) { return readValue[int64](ctx, pool, query) }, nil
	default:
		return func() (int64, error) { return liveOf(ctx, pool, config, r) }, checkImport(c, pool, config, r)
	}
}

// checkImport rejects a retention, and warns about a consumer, that may leave live records behind unnoticed.
func checkImport(c *cobra.Command, pool *pgxpool.Pool, former *txidem.Config, r *role) error {
	if !layout.Of(former.Layout).ConsumerInKey() {
		return nil // every live record is copied
	}
	own := retentions{r.consumer: r.retention[r.consumer]}
	absent, err := own.findAbsent(c.Context(), pool, former, own)
	if err != nil {
		return err
	}
	if absent.unnamed != nil {
		notef(c, "warning: %s", absent)
	}
	return own.checkExpiry(c.Context(), pool, former)
}

func move(ctx context.Context, guard *txidem.Guard, bar *progress) (*importAnswer, error) {
	defer bar.end()
	result, err := guard.Move(ctx, txidem.MoveOptions{
		Progress: func(so txidem.MoveResult, blocks int64) { bar.set(so.Next, blocks) },
	})
	return &importAnswer{Copied: result.Copied, Left: result.Left}, err
}

// liveOf counts the live records of the consumer in a table.
func liveOf(ctx context.Context, pool *pgxpool.Pool, config *txidem.Config, r *role) (int64, error) {
	all, err := consumersOf(ctx, pool, config, r.retention, 100)
	for _, one := range all {
		if !layout.Of(config.Layout).ConsumerInKey() || one.Consumer == r.consumer {
			return one.Records - *one.Expired, err
		}
	}
	return 0, err
}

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

const aboutImport = `Copy one consumer's unexpired records from the --former table to --table. Both
tables must be in --schema. The import runs in short transactions while
consumers keep running, and is safe to interrupt and repeat.

To switch from a BabelQueue table without losing a record:

  1. Run txidem migrate up.
  2. Deploy with Config.Former set to "babelqueue_idempotency" and with your
     Config.Retention. Old and new instances can run concurrently.
  3. After the last old instance has stopped, run txidem import with the same
     consumer and retention.
  4. When it reports "0 left", deploy without Config.Former. Drop the former
     table once no instance uses it.

The former table can also be bq_idempotency, from BabelQueue's PHP store. Its
completed messages are copied. Those that a PHP worker holds count as left.

The same steps move a plain txidem table to a partitioned one. In step 1, pass
--partition-by and a new --table, then run txidem maintain. In step 2, also set
Config.Table and Config.Layout. In step 3, pass --id-time. If some records
cannot be copied, keep Config.Former until the retention plus five minutes has
passed.

Exits with 1 if records are left. Exits with 2 if an ambiguous retention such as
12m (minutes) would skip records that are more than a day old: write 12mo or
12min. Warns if the former table contains only other consumers' records.`

func newImport(a *app) *cobra.Command {
	var r role
	var dryRun bool
	c := &cobra.Command{
		Use:     "import",
		Short:   "Copy records from a BabelQueue table or a plain txidem table",
		Long:    aboutImport,
		Example: "  txidem import --former babelqueue_idempotency --consumer ledger --retention ledger=30d",
		Args:    exactly(0, "no arguments"),
		RunE:    func(c *cobra.Command, _ []string) error { return a.importRecords(c, &r, dryRun) },
	}
	r.addFlags(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "count the former table's unexpired records without copying")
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
		return usage("--former is required: name the table to copy from, such as babelqueue_idempotency")
	}
	if _, said := r.retention[r.consumer]; !said {
		return usage("--retention must include the consumer, so that copied records expire on time: pass its Config.Retention, " +
			"such as ledger=30d, or ledger=0 for no expiry")
	}
	ctx := c.Context()
	return r.withGuard(c, a, nil, func(pool *pgxpool.Pool, into *txidem.Config, guard *txidem.Guard) error {
		if layout.Of(into.Layout).TimeInKey() && r.idTime == "" {
			return usage("%s is partitioned by message time: --id-time is required", qualified(into))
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
		return nil, fail(Failed, "cannot import %q into %s: the supported imports are BabelQueue to plain, and plain to "+
			"partitioned; check --former and --table", r.former, qualified(into))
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

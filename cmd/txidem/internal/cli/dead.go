package cli

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const aboutDead = `Inspect, retry and discard dead letters: the messages that consumers with a
DeadLetterStore gave up on. From an alert to an empty list:

  txidem dead stats                     # how many failed, and why
  txidem dead list --error 'timeout'    # which ones
  txidem dead show 17 --content         # one letter, with its body
  txidem dead retry --all --wait 5min   # after you have deployed the fix
  txidem dead discard 17                # give up on one

All consumers of a schema share the table txidem_dead_letters, whatever --table
is. Create it with txidem migrate up --dead-letters.`

const aboutFilters = `

Filters:
  A letter must match all filters. LETTER is a number from txidem dead list, not
  a message id. Without --consumer or TXIDEM_CONSUMER, all consumers are included.

  --since and --before take a time, or an age such as 2h or 30d, and apply to the
  first failure. --error is case-sensitive and has no wildcards. It matches part
  of the latest error, or a pattern from txidem dead stats.

Causes:
  undecodable   the body could not be decoded
  permanent     the handler's error was not retryable
  exhausted     the consumer gave up after repeated failures
  committed     the handler ended its own transaction, so part of its work may
                have taken effect; a retry that finds a duplicate keeps the letter`

func newDead(a *app) *cobra.Command {
	c := &cobra.Command{
		Use:   "dead",
		Short: "Inspect, retry and discard dead letters",
		Long:  aboutDead,
	}
	group(c)
	c.AddCommand(newDeadStats(a), newDeadList(a), newDeadShow(a), newDeadRetry(a), newDeadDiscard(a))
	return c
}

// selection is the letters that a command works on.
type selection struct {
	store  *deadletter.Store
	filter deadletter.Filter
	now    time.Time // on the server, whose clock dates the letters
	none   string    // what to say if no letter matches
}

// withLetters validates the filters, connects, and calls fn.
func (a *app) withLetters(c *cobra.Command, f *letterFlags, args []string, fn func(selection) error) error {
	if err := f.parse(c, args); err != nil {
		return err
	}
	config, err := a.asServices()
	if err != nil {
		return err
	}
	config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe // safe behind a pooler, and reads bodies in binary
	pool, err := a.connect(c.Context(), config)
	if err != nil {
		return err
	}
	defer pool.Close()
	store, err := deadletter.New(pool, &deadletter.Config{Schema: a.schemaName, Consumer: f.consumer, AllConsumers: f.consumer == ""})
	if err != nil {
		return err
	}
	exist, err := a.anyLetter(c.Context(), pool)
	if err != nil {
		return err
	}
	micros, err := readValue[int64](c.Context(), pool, letterClockQuery)
	if err != nil {
		return err
	}
	now := time.UnixMicro(micros)
	filter, err := f.at(now)
	if err != nil {
		return err
	}
	none := "no dead letters"
	if exist { // a mistyped filter must not look like an empty list
		none += f.ofConsumer() + " match, but there are others: check the filters"
	}
	return fn(selection{store: store, filter: filter, now: now, none: none})
}

// anyLetter reports whether the dead-letter table has a row, or explains why it cannot be read.
func (d *database) anyLetter(ctx context.Context, pool *pgxpool.Pool) (bool, error) {
	exist, err := readValue[bool](ctx, pool, fmt.Sprintf(anyLetterQuery, d.letterTable()))
	switch pgerr.State(err) {
	case pgerr.UndefinedTable:
		err = fail(Unknown, "table %s does not exist: check --schema and the database name. If another tool runs your migrations, "+
			"add the output of txidem migrate print --dead-letters --after 4. Otherwise create it%s: %s", d.letterTable(),
			d.passwordNote(), d.suggest(os.Getenv(variableFor("partition-by")), "migrate", "up", "--dead-letters"))
	case pgerr.InsufficientRight:
		err = fmt.Errorf("%w: the role needs USAGE on the schema and SELECT on %s, and UPDATE to retry or DELETE to discard",
			err, d.letterTable())
	}
	return exist, err
}

// letterTable returns the quoted name of the dead-letter table.
func (d *database) letterTable() string { return sqlgen.Qualify(d.schemaName, sqlgen.DeadLetterTable) }

// pages calls fn with each page of the selected letters, up to the filter's limit if it has one. It returns the number of the
// last letter that fn received if more may follow, which includes after an error, and otherwise 0.
func (s selection) pages(ctx context.Context, fn func([]deadletter.Letter) error) (next int64, err error) {
	f := s.filter
	for taken := 0; ; {
		f.Limit = deadletter.DefaultLimit
		if s.filter.Limit > 0 {
			f.Limit = min(s.filter.Limit-taken, f.Limit)
		}
		if f.Limit == 0 {
			return s.continuation(ctx, f)
		}
		page, err := s.store.List(ctx, f)
		if err == nil && len(page) == 0 {
			return 0, nil
		}
		if err == nil {
			err = fn(page)
		}
		if err != nil {
			return f.After, err
		}
		f.After, taken = page[len(page)-1].ID, taken+len(page)
	}
}

// continuation returns f.After, or 0 if no letter follows it.
func (s selection) continuation(ctx context.Context, f deadletter.Filter) (int64, error) {
	f.Limit, f.OmitContent = 1, true
	more, err := s.store.List(ctx, f)
	if err == nil && len(more) == 0 {
		return 0, nil
	}
	return f.After, err
}

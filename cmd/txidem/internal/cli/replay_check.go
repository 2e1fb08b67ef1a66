package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem"
)

const aboutReplayCheck = `Show what would happen if the broker delivered a message now:

  would run        It has no unexpired record, so the handler would run.
  duplicate        It was processed, and would be acked without the handler.
  in flight        Another delivery or a lease holds it. It would be retried.
  too old          It has no unexpired record and is older than the retention.
                   It would be dead-lettered.
  from the future  Its time is more than five minutes ahead of the server's
                   clock. It would be dead-lettered.
  no partition     No partition covers its time, so the delivery would fail.

If a transaction holds the message, the output shows its backend PID. If that
worker is stuck or gone, release it with SELECT pg_terminate_backend(PID).

The command claims the message and rolls back, so it needs the same privileges
as a service. It changes nothing, but can delay a concurrent delivery of the
same message by a few milliseconds. For an accurate result, pass the consumer,
retention and message time that the service uses.

Exits with 0 if every message would run, and with 1 otherwise. A list can
contain up to 100,000 ids. To reprocess a duplicate, see txidem forget --help.` + aboutIDs

func newReplayCheck(a *app) *cobra.Command {
	var r role
	c := &cobra.Command{
		Use:     "replay-check ID",
		Short:   "Show what would happen if a message were delivered now",
		Long:    aboutReplayCheck,
		Example: "  txidem replay-check --consumer ledger --retention ledger=30d 0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f",
		Args:    exactly(1, "one argument (a message id, or - for standard input)"),
		RunE: func(c *cobra.Command, args []string) error {
			return a.inspect(c, &r, args, question{ask: (*verdict).replayCheck, yes: wouldRun})
		},
	}
	r.addMessageFlags(c)
	return c
}

func (v *verdict) replayCheck(ctx context.Context, pool *pgxpool.Pool, guard *txidem.Guard, config *txidem.Config) error {
	if err := v.try(ctx, pool, guard, config); err != nil {
		return err
	}
	if err := v.recorded(ctx, pool, config); err != nil && v.Verdict != inFlight { // which a locked table is
		return err
	}
	return nil
}

// try claims the message in a transaction that is rolled back, and finds out who is in the way.
func (v *verdict) try(ctx context.Context, pool *pgxpool.Pool, guard *txidem.Guard, config *txidem.Config) error {
	tx, err := pool.BeginTx(ctx, claiming)
	if err != nil {
		return fmt.Errorf("beginning a transaction: %w", err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	var pid uint32
	if err := tx.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pid); err != nil {
		return fmt.Errorf("beginning a transaction: %w", err)
	}
	holders := watch(ctx, pool, config, pid)
	outcome, err := guard.ClaimTx(ctx, tx, v.ID)
	held := holders()
	switch {
	case err != nil:
		v.HeldBy = held
		v.Verdict, v.Meaning, err = refused(err)
		return err
	case outcome == txidem.Duplicate:
		v.Verdict = duplicate
	default:
		v.Verdict = wouldRun
	}
	v.Meaning = meanings[v.Verdict]
	return nil
}

// watch looks who a session waits for until the returned func is called, which says who it was at last.
func watch(ctx context.Context, pool *pgxpool.Pool, config *txidem.Config, pid uint32) func() []work {
	ctx, cancel := context.WithCancel(ctx)
	found := make(chan []work)
	go func() {
		var last []work
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond): // most claims end sooner, and canceling a query closes its connection
				if now, err := blockers(ctx, pool, config, pid); err == nil && len(now) > 0 {
					last = now
				}
			}
		}
		found <- last
	}()
	return func() []work {
		cancel()
		return <-found
	}
}

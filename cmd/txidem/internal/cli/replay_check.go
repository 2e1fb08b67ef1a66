package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem"
)

const aboutReplayCheck = `Says what would become of a message if the broker delivered it again now:

  would run        there is no live record: the handler would be called
  duplicate        it was processed: it would be acked, and the handler not called
  in flight        a copy is being processed, or the message is leased: it would be redelivered later. The server process
                   that holds it is shown; when its worker is gone for good, SELECT pg_terminate_backend(PID) frees it
  too old          older than the retention and without a record: it would be parked
  from the future  its time is more than five minutes ahead of the server's clock: it would be parked
  no partition     the table has none for its time: it would fail

It asks as a delivery does: it claims the message in a transaction, and rolls that back. So the answer is exact for this
moment and for a service whose Config has the same Consumer, Retention and MessageTime: give them as flags. Nothing is
changed; a delivery of the same message in that moment waits for it, some milliseconds. The role needs the rights of a
service.

Ends with 0 for "would run" and with 1 for any other answer. To have a duplicate run once more see txidem forget --help.
A list has at most 100,000 ids, and exits with 0 if all would run.` + aboutIDs

func newReplayCheck(a *app) *cobra.Command {
	var r role
	c := &cobra.Command{
		Use:     "replay-check ID",
		Short:   "What would become of this message if it were delivered now?",
		Long:    aboutReplayCheck,
		Example: "  txidem replay-check --consumer ledger --retention ledger=30d 0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f",
		Args:    exactly(1, "the id of the message, or - for a list"),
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

package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem"
)

// span is a time in which messages were processed.
type span struct{ from, to string }

func (s *span) addFlags(c *cobra.Command) {
	c.Flags().Var((*singleFlag)(&s.from), "processed-from", "forget messages processed at or after this `time`")
	c.Flags().Var((*singleFlag)(&s.to), "processed-to", "forget messages processed before this `time`")
}

func (s *span) given() bool { return s.from != "" || s.to != "" }

func (s *span) parse() (from, to time.Time, err error) {
	if s.from == "" || s.to == "" {
		return from, to, usage("--processed-from and --processed-to must be used together")
	}
	from, fromErr := timeFlag("processed-from", s.from)
	to, toErr := timeFlag("processed-to", s.to)
	if err = errors.Join(fromErr, toErr); err == nil && !from.Before(to) {
		err = usage("--processed-from must be earlier than --processed-to")
	}
	return from, to, err
}

// forgetBetween has everything that was processed in a span processed once more.
func (a *app) forgetBetween(c *cobra.Command, r *role, s *span, dryRun bool) error {
	from, to, err := s.parse()
	if err != nil {
		return err
	}
	if r.former != "" {
		return fail(Failed, "a time range cannot be combined with --former: pass message ids instead")
	}
	ctx := c.Context()
	return r.withGuard(c, a, nil, func(pool *pgxpool.Pool, config *txidem.Config, guard *txidem.Guard) error {
		one := swept{Consumer: r.consumer}
		if dryRun {
			err := reading(ctx, pool, func(tx pgx.Tx) error {
				return tx.QueryRow(ctx, render(betweenQuery, config), r.consumer, from, to).Scan(&one.Removed)
			})
			if err != nil {
				return fmt.Errorf("counting records: %w", err)
			}
			return errors.Join(a.print(c, &sweepAnswer{DryRun: true, Consumers: []swept{one}}), one.known(ctx, pool, config))
		}
		result, err := removeBetween(ctx, guard, from, to, a.progress("forgetting"))
		if one.Removed, one.Busy = result.Deleted, result.Busy; result.Busy {
			err = fail(Busy, "another process is deleting this consumer's records: try again later")
		}
		if err == nil {
			err = one.known(ctx, pool, config)
		}
		return errors.Join(a.print(c, &sweepAnswer{Consumers: []swept{one}}), err)
	})
}

// known returns an error when nothing was found, and the consumer has no record at all.
func (s *swept) known(ctx context.Context, pool *pgxpool.Pool, config *txidem.Config) error {
	if s.Removed > 0 {
		return nil
	}
	return known(ctx, pool, config)
}

func removeBetween(ctx context.Context, g *txidem.Guard, from, to time.Time, bar *progress) (txidem.SweepResult, error) {
	defer bar.end()
	return g.ForgetBetween(ctx, from, to, txidem.SweepOptions{Progress: bar.sweep})
}

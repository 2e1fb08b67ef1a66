package txidem

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"
)

// DefaultSweepPause is the time between the steps of a sweep when [SweepOptions.Pause] is zero.
const DefaultSweepPause = 50 * time.Millisecond

// SweepOptions say how a sweep goes. The zero value is for the whole table.
type SweepOptions struct {
	// Pause is the time between two steps, which deliveries have for themselves. A step takes up to about 50 ms. The sweep
	// keeps its connection meanwhile, idle in a transaction. Default 50 ms ([DefaultSweepPause]).
	Pause time.Duration

	// MaxTime is how long a sweep may begin new steps. It makes one at least. Default: as long as it takes.
	MaxTime time.Duration

	// From is where the sweep begins: what [SweepResult.Next] of an earlier one said. RunSweeper keeps it by itself.
	// Default: the beginning of the table.
	From int64

	// Progress is told about each step when it is committed, by the goroutine of the sweep. Default none.
	Progress func(SweepProgress)

	// Report is told about each sweep of [Guard.RunSweeper], the last one included, by its goroutine. Sweep does not call
	// it. Default: errors are logged to [slog.Default].
	Report func(SweepResult, error)
}

// SweepProgress is how far a sweep has come.
type SweepProgress struct {
	Scanned int64 // blocks of the table that are done with, those before SweepOptions.From included
	Blocks  int64 // of the table when the sweep began
	Deleted int64 // records that this sweep has removed
}

// SweepResult is what a sweep has done, also when it ended in an error.
type SweepResult struct {
	// Deleted is how many records it has removed. Those that another sweep removed are not among them.
	Deleted int64

	// Unconfirmed is how many more it may have removed: the connection broke while the COMMIT of their step was on its way.
	// Sweep leaves those that are still there to the next sweep; ForgetBetween goes back for them.
	Unconfirmed int64

	// Next is where to go on, for [SweepOptions.From], after a sweep that did not come to the end of the table; otherwise 0.
	Next int64

	// Busy says that the sweep has ended since another one, for the same table and consumer, was at work.
	Busy bool
}

// Sweep removes the expired records of this Guard's consumer, once through the table: those of messages that were processed
// longer ago than [Config.SweepAge], by the server's clock. Leases that ended as long ago go with them. What another program
// holds without an end (see [ErrInFlight]), and the records of other consumers, stay.
//
// With version 4 of package migrations, and SELECT, INSERT and UPDATE on its horizon table, Sweep records how far it has
// swept. Instances with a longer Retention then reject older messages with [ErrTooOld] instead of running them again.
//
// It goes by small steps, each a transaction of its own, and takes one connection of the pool while it goes. A delivery that
// meets a record which is being removed waits for one step at most, and a record that a delivery has locked is passed over.
// A server that is away is waited for as [Config.Retry] says, for each step. One sweep is at work at a time for a table and
// consumer, whoever began it: a second one ends at once, without an error, and says so in its result.
//
// When ctx ends, Sweep returns with its error and what it had removed by then. A Guard whose records never expire is refused
// by a *ConfigError. With [LayoutBabelQueue] each record says itself when it does. The role needs SELECT and DELETE on the
// table, and UPDATE to pass over what is locked.
func (g *Guard) Sweep(ctx context.Context, o SweepOptions) (SweepResult, error) {
	if err := g.sweepable(o); err != nil {
		return SweepResult{Next: o.From}, err
	}
	return g.newSweep(o).finish(ctx)
}

// sweepable says why there can be no sweep.
func (g *Guard) sweepable(o SweepOptions) error {
	if err := g.ready(); err != nil {
		return err
	}
	if g.cfg.Retention == 0 && g.cfg.Layout != LayoutBabelQueue {
		return &ConfigError{Field: "Retention", Problem: "is 0: records are kept for ever, and there is nothing to sweep"}
	}
	return o.validate()
}

func (o SweepOptions) validate() error {
	for name, given := range map[string]int64{"Pause": int64(o.Pause), "MaxTime": int64(o.MaxTime), "From": o.From} {
		if given < 0 {
			return fmt.Errorf("txidem: SweepOptions: %s is negative", name)
		}
	}
	return nil
}

// RunSweeper sweeps at once and then again and again, until ctx has ended, whose error it returns. Between two sweeps it
// waits for every, a tenth more or less, so that replicas that started together do not stay together. Run it in each of
// them: one sweeps, and another takes over when that one is gone.
//
// It survives errors, which go to [SweepOptions.Report]. After one, and after [SweepOptions.MaxTime], the next sweep goes
// on where the last one has stopped. Refused at once are an every that is not positive, and what [Guard.Sweep] refuses.
func (g *Guard) RunSweeper(ctx context.Context, every time.Duration, o SweepOptions) error {
	if every <= 0 {
		return fmt.Errorf("txidem: RunSweeper: every is %s: it must be positive", every)
	}
	if err := g.sweepable(o); err != nil {
		return err
	}
	for {
		result, err := g.Sweep(ctx, o)
		if o.Report != nil {
			o.Report(result, err)
		} else if err != nil && ctx.Err() == nil {
			slog.ErrorContext(ctx, "txidem: sweep failed", "consumer", g.cfg.Consumer, "table", g.cfg.Table, "error", err)
		}
		o.From = result.Next
		if !sleep(ctx, every-every/10+rand.N(every/5+1)) { //nolint:gosec // jitter, not a secret
			return ctx.Err()
		}
	}
}

package txidem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"time"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/maintenance"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// RetentionFloor is the minimum for [Config.Retention]. A record is needed for as long as its message can be redelivered.
type RetentionFloor struct {
	// Redelivery is how long after processing a duplicate can arrive while consumers are running. Add how long the broker keeps
	// a message, how long it can wait in a dead-letter queue, its second stay in the queue after a redrive, and how long a
	// producer can resend it. See docs/retention.md#choosing-a-retention.
	Redelivery time.Duration

	// LongestOutage is the longest time that the consumers could be down or the queue paused. It is added to Redelivery.
	LongestOutage time.Duration
}

func (c Config) validateRetention() error {
	f := c.Floor
	// Without its handler, a delivery takes at most the retries, the last claim and the resolution of an unknown COMMIT.
	delivery := c.Retry.MaxTime + c.InFlightWait + record.ClaimGrace + c.InFlightWait + resolveGrace
	floor := min(f.Redelivery, math.MaxInt64/4) + min(f.LongestOutage, math.MaxInt64/4) + delivery // cannot overflow
	switch {
	case f.Redelivery < 0 || f.LongestOutage < 0:
		return fieldError("Floor", errors.New("has a negative duration"))
	case c.RunTooOld && c.Retention == 0:
		return fieldError("RunTooOld", errors.New("is set without Retention: remove it, or set a Retention"))
	case c.Retention < 0:
		return fieldError("Retention", fmt.Errorf("is %s: it must be positive, or 0 to keep records forever", c.Retention))
	case c.Retention > 0 && c.Retention < floor:
		return fieldError("Retention", fmt.Errorf("is %s, and the safe minimum is %s: "+
			"Floor.Redelivery %s + Floor.LongestOutage %s + %s for the delivery itself",
			c.Retention, floor, f.Redelivery, f.LongestOutage, delivery))
	default:
		return nil
	}
}

// SweepAge returns how long after processing [Guard.Sweep] deletes a record, in whole seconds. It is the sum of Retention (at
// least a minute), five minutes for producers whose clock is ahead, and the time that a claim can wait. With [LayoutBabelQueue]
// it counts from the record's expires_at and does not include Retention.
func (c Config) SweepAge() time.Duration {
	seconds := sqlgen.Seconds(sqlgen.FutureTolerance) + sqlgen.Seconds(c.withDefaults().InFlightWait+record.ClaimGrace)
	if c.Layout.descriptor().Expiry != layout.ByColumn {
		seconds += sqlgen.Seconds(max(c.Retention, sqlgen.MinHorizonAge))
	}
	return min(time.Duration(seconds), math.MaxInt64/time.Second) * time.Second
}

// DefaultSweepPause is the default of [SweepOptions.Pause].
const DefaultSweepPause = 50 * time.Millisecond

// SweepOptions configure a sweep. The zero value sweeps the whole table.
type SweepOptions struct {
	// Pause is the time between two steps, each of which takes up to about 50 ms. The sweep keeps its connection meanwhile,
	// idle in a transaction. Default 50 ms ([DefaultSweepPause]).
	Pause time.Duration

	// MaxTime is how long a sweep keeps starting new steps. It takes at least one. Default: no limit.
	MaxTime time.Duration

	// From resumes an earlier sweep at its [SweepResult.Next]. RunSweeper does that itself. Default: the start of the table.
	From int64

	// Progress is called after each step, on the sweep's goroutine. Default none.
	Progress func(SweepProgress)

	// Report receives the result of each sweep of [Guard.RunSweeper], including the last, on its goroutine. Sweep does not call
	// it. Default: errors are logged to [slog.Default].
	Report func(SweepResult, error)
}

// SweepProgress is the progress of a sweep.
type SweepProgress struct {
	Scanned int64 // blocks completed, including those before SweepOptions.From
	Blocks  int64 // the size of the table when the sweep began
	Deleted int64 // records deleted by this sweep
}

// SweepResult is the result of a sweep. It is valid even with an error.
type SweepResult struct {
	// Deleted is the number of records that this sweep deleted.
	Deleted int64

	// Unconfirmed is the number of further records that it may have deleted, in steps whose COMMIT got no response. Sweep
	// leaves any that remain to the next sweep, and ForgetBetween revisits them.
	Unconfirmed int64

	// Next is the [SweepOptions.From] that resumes an incomplete sweep. It is 0 after a complete one.
	Next int64

	// Busy is set if the sweep stopped because another one was running for the same table and consumer.
	Busy bool
}

// Sweep makes one pass over the table and deletes this consumer's records and expired leases that are older than
// [Config.SweepAge]. It keeps records that have neither a processed_at nor a lease end. It returns a [*ConfigError] if the
// Guard's records never expire.
//
// Each step is a short transaction on one pooled connection, retried according to [Config.Retry]. A delivery waits for one
// step at most, and locked records are skipped. Only one sweep runs per table and consumer: a second one returns immediately,
// with [SweepResult.Busy] and no error. If ctx ends, Sweep returns its error and the result so far.
//
// The role needs SELECT and DELETE, and UPDATE to skip locked records. With schema version 4, and SELECT, INSERT and UPDATE on
// the horizon table, Sweep also stores how far it has swept. Instances with a longer Retention then reject older messages with
// [ErrTooOld] instead of running them again.
func (g *Guard) Sweep(ctx context.Context, o SweepOptions) (SweepResult, error) {
	if err := cmp.Or(g.readyToSweep(), o.validate()); err != nil {
		return SweepResult{Next: o.From}, err
	}
	return o.run(ctx, maintenance.SweepExpired(g.table, g.cfg.SweepAge()))
}

// RunSweeper calls [Guard.Sweep] immediately, and then at the given interval, give or take 10 %, until ctx ends. It returns
// the context's error, or an error at the start if the arguments are invalid. Run it in every replica: one sweeps at a time.
//
// The errors of a sweep go to [SweepOptions.Report]. After an error or [SweepOptions.MaxTime], the next sweep resumes where the
// last one stopped.
func (g *Guard) RunSweeper(ctx context.Context, every time.Duration, o SweepOptions) error {
	if every <= 0 {
		return fmt.Errorf("txidem: RunSweeper: every is %s: it must be positive", every)
	}
	if err := cmp.Or(g.readyToSweep(), o.validate()); err != nil {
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
		if !retry.Sleep(ctx, every-every/10+rand.N(every/5+1)) { //nolint:gosec // jitter, not a secret
			return ctx.Err()
		}
	}
}

func (g *Guard) readyToSweep() error {
	if err := g.ready(); err != nil || g.table.Expires() {
		return err
	}
	return &ConfigError{Field: "Retention", Problem: "is 0: records are kept forever, so there is nothing to sweep"}
}

func (o SweepOptions) validate() error {
	for name, given := range map[string]int64{"Pause": int64(o.Pause), "MaxTime": int64(o.MaxTime), "From": o.From} {
		if given < 0 {
			return fmt.Errorf("txidem: SweepOptions: %s is negative", name)
		}
	}
	return nil
}

func (o SweepOptions) run(ctx context.Context, sweep *maintenance.Sweep) (SweepResult, error) {
	walk := maintenance.Options{Pause: cmp.Or(o.Pause, DefaultSweepPause), MaxTime: o.MaxTime, From: o.From}
	result, err := sweep.Run(ctx, walk, func(scanned, blocks, deleted int64) {
		if o.Progress != nil {
			o.Progress(SweepProgress{Scanned: scanned, Blocks: blocks, Deleted: deleted})
		}
	})
	return SweepResult(result), err
}

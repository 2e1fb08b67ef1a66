package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// ForgetMany is [Guard.Forget] for a list of messages. It returns the number of records removed, also with an error.
//
// It removes up to 4,000 records per transaction, in no particular order, and a delivery waits for one such batch at most.
// Messages that are still in flight after [Config.InFlightWait], or leased, are skipped: the returned error then joins one
// [*InFlightError] for each. Any other error, or the end of ctx, stops the call, and committed batches stay removed. If an
// id is invalid, only the ids before it are forgotten. For progress and the outcome of each id, use [Guard.ForgetEach].
func (g *Guard) ForgetMany(ctx context.Context, ids []string) (removed int64, err error) {
	var inFlight []error
	err = g.ForgetEach(ctx, ids, ForgetOptions{}, func(r ForgetResult) {
		if r.Removed {
			removed++
		}
		if r.InFlight != nil {
			inFlight = append(inFlight, r.InFlight)
		}
	})
	return removed, errors.Join(append(inFlight, err)...)
}

// ForgetOptions configures [Guard.ForgetEach].
type ForgetOptions struct {
	// DryRun reports what would be removed, and only reads. It sees leases, but not uncommitted claims. Default false.
	DryRun bool
}

// ForgetResult is the outcome of [Guard.ForgetEach] for one id.
type ForgetResult struct {
	Index    int   // position in the list of ids
	Removed  bool  // the record was removed; false if there was none, and for the repetitions of an id
	InFlight error // an [*InFlightError] if the message was skipped, otherwise nil
}

// ForgetEach is [Guard.ForgetMany] with a result for each id. It calls report on the caller's goroutine, after the id's batch
// has committed. A message in flight is reported there and does not make the call fail.
func (g *Guard) ForgetEach(ctx context.Context, ids []string, o ForgetOptions, report func(ForgetResult)) error {
	if err := g.ready(); err != nil {
		return err
	}
	if report == nil {
		return handlertx.Setup("txidem: ForgetEach needs a report function: use ForgetMany to do without")
	}
	f := forgetter{g: g, ids: ids, dryRun: o.DryRun, report: report}
	pending, invalid := f.admit(ctx)
	return errors.Join(f.run(ctx, pending), invalid)
}

// ForgetBetween removes the records of this consumer's messages that were processed from one time on, and before another, by
// the server's clock: after an hour in which a handler did the wrong thing, for one. It goes through the table as
// [Guard.Sweep] does, by the same options, with the same progress and result; SweepOptions.Report is not used. One call is
// at work at a time for a table and consumer. Messages that are in flight have no record yet: those that begin before the
// end of the range and commit later keep theirs, if the end is not in the past by the time that a delivery takes.
//
// It ends with one read of the whole table, which MaxTime does not limit, to find records that moved or were locked. If some
// stay locked, it returns [ErrInFlight].
func (g *Guard) ForgetBetween(ctx context.Context, from, to time.Time, o SweepOptions) (SweepResult, error) {
	err := g.ready()
	switch {
	case err != nil:
	case !from.Before(to):
		err = handlertx.Setup(fmt.Sprintf("txidem: ForgetBetween: from %s is not before to %s", from, to))
	case g.cfg.Former != "":
		err = handlertx.Setup("txidem: ForgetBetween does not go with Config.Former: use ForgetMany until the move is over")
	default:
		err = o.validate()
	}
	if err != nil {
		return SweepResult{Next: o.From}, err
	}
	return g.removing("forget", o, sqlgen.Between, storable(from), storable(to)).finish(ctx)
}

package txidem

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// The number of records per transaction. It doubles after a batch that was quick or small.
const (
	smallForgetBatch = 64
	firstForgetBatch = 1000
	maxForgetBatch   = 4000
	quickForgetBatch = forgetStatementTime / 4
)

// forgetter is one call of ForgetEach. It refers to messages by their index in ids, to keep long lists small in memory.
type forgetter struct {
	g      *Guard
	sql    sqlgen.Forget // rendered for the first batch, when the kind of a former table is known
	ids    []string
	dryRun bool
	report func(ForgetResult)
}

// admit returns the messages to forget, up to the first invalid one. They are sorted by id, the order in which ProcessBatch
// locks records. Empty and repeated ids are reported here.
func (f *forgetter) admit(ctx context.Context) (pending []int, err error) {
	valid := make([]int, 0, len(f.ids))
	for i, id := range f.ids {
		if _, err = f.g.admit(ctx, id); err != nil {
			break
		}
		if _, err = f.g.untimed(id); err != nil {
			break
		}
		valid = append(valid, i)
	}
	slices.SortFunc(valid, func(a, b int) int { return cmp.Or(strings.Compare(f.ids[a], f.ids[b]), a-b) })
	pending, previous := valid[:0], ""
	for _, i := range valid {
		if f.ids[i] == previous {
			f.report(ForgetResult{Index: i})
			continue
		}
		pending, previous = append(pending, i), f.ids[i]
	}
	return pending, err
}

// run forgets the messages in batches. An obstructed batch is rolled back and halved until the message in its way is alone.
// Only then does it wait for InFlightWait, so that no other record is locked during the wait.
func (f *forgetter) run(ctx context.Context, pending []int) error {
	for size := firstForgetBatch; len(pending) > 0; {
		batch, start := pending[:min(size, len(pending))], time.Now()
		switch err := f.step(ctx, batch); {
		case err == nil:
			pending = pending[len(batch):]
			if size < smallForgetBatch || time.Since(start) < quickForgetBatch {
				size = min(2*size, maxForgetBatch)
			}
		case errors.Is(err, errObstructed):
			size = len(batch) / 2
		default:
			return err
		}
	}
	return nil
}

// errObstructed means that a batch of several messages was rolled back, for a reason that may concern only one of them.
var errObstructed = errors.New("txidem: the batch is obstructed")

func obstructed(err error) bool {
	rolledBack := !errors.Is(err, ErrCommitUnknown)
	return rolledBack && (waitedInVain(err) || pgerr.State(err) == pgerr.Deadlock || errors.Is(err, ErrNoPartition))
}

func (f *forgetter) step(ctx context.Context, batch []int) error {
	switch {
	case f.dryRun:
		return f.preview(ctx, batch)
	case len(batch) == 1:
		return f.singly(ctx, batch)
	}
	removed, err := f.removeBatch(ctx, batch)
	if obstructed(err) && ctx.Err() == nil {
		return errObstructed
	}
	if err != nil {
		return err
	}
	var undecided []int
	for _, i := range batch {
		if had, decided := removed[f.ids[i]]; decided {
			f.report(ForgetResult{Index: i, Removed: had})
		} else {
			undecided = append(undecided, i)
		}
	}
	return f.singly(ctx, undecided)
}

// singly forgets each message in a transaction of its own.
func (f *forgetter) singly(ctx context.Context, batch []int) error {
	for _, i := range batch {
		removed, err := f.g.forgetOne(ctx, f.ids[i])
		if err != nil && !errors.Is(err, ErrInFlight) {
			return err
		}
		f.report(ForgetResult{Index: i, Removed: removed, InFlight: err})
	}
	return nil
}

// preview reports what step would do.
func (f *forgetter) preview(ctx context.Context, batch []int) error {
	records, err := f.lookUp(ctx, batch)
	locked := waitedInVain(err) && ctx.Err() == nil
	if err != nil && !locked {
		return f.g.explain(ctx, lookingAtRecord, err)
	}
	for _, i := range batch {
		found := records[f.ids[i]]
		result := ForgetResult{Index: i, Removed: found.state == sqlgen.RecordProcessed}
		switch {
		case locked:
			result = ForgetResult{Index: i, InFlight: f.g.lockedOut(f.ids[i], err)}
		case found.state == sqlgen.RecordHeld && found.expired.IsZero():
			_, result.InFlight = f.g.verdict(found, &message{id: f.ids[i]}, history{})
		}
		f.report(result)
	}
	return nil
}

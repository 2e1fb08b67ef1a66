package txidem

import (
	"cmp"
	"context"
	"encoding/binary"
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
	valid := make([]sortKey, 0, len(f.ids))
	for i, id := range f.ids {
		if _, err = f.g.admit(ctx, id); err != nil {
			break
		}
		if _, err = f.g.untimed(id); err != nil {
			break
		}
		var prefix [8]byte
		copy(prefix[:], id)
		valid = append(valid, sortKey{prefix: binary.BigEndian.Uint64(prefix[:]), index: i})
	}
	slices.SortFunc(valid, f.compare)
	pending = make([]int, 0, len(valid))
	for n, key := range valid {
		repeated := n > 0 && key.prefix == valid[n-1].prefix && f.ids[key.index] == f.ids[valid[n-1].index]
		if empty := key.prefix == 0; empty || repeated {
			f.report(ForgetResult{Index: key.index})
			continue
		}
		pending = append(pending, key.index)
	}
	return pending, err
}

// sortKey holds the first bytes of an id, which spares most comparisons a cache miss.
type sortKey struct {
	prefix uint64
	index  int
}

func (f *forgetter) compare(a, b sortKey) int {
	if a.prefix != b.prefix {
		return cmp.Compare(a.prefix, b.prefix)
	}
	return cmp.Or(strings.Compare(f.ids[a.index], f.ids[b.index]), a.index-b.index)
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

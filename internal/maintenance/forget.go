package maintenance

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// The number of records per transaction. It doubles after a batch that was quick or small.
const (
	smallForgetBatch = 64
	firstForgetBatch = 1000
	maxForgetBatch   = 4000
	quickForgetBatch = forgetStatementTime / 4
)

// errObstructed means that a batch of several messages was rolled back, for a reason that may concern only one of them.
var errObstructed = errors.New("txidem: the batch is obstructed")

// Forget deletes the records of a list of messages. It refers to them by their index in IDs, to keep long lists small in memory.
type Forget struct {
	Table *record.Table
	IDs   []string // valid or empty

	// Report receives the outcome of each message that is not passed to the function given to Run or Preview.
	Report func(index int, removed bool)

	sql sqlgen.Forget // rendered for the first batch, when the kind of a former table is known
}

// Run forgets the messages in batches. An obstructed batch is rolled back and halved until the message in its way is alone, and
// that one is left to forgetOne. So no other record is locked while it waits for a concurrent delivery.
func (f *Forget) Run(ctx context.Context, forgetOne func(index int) error) error {
	return f.inBatches(func(batch []int) (err error) {
		if len(batch) > 1 {
			if batch, err = f.step(ctx, batch); err != nil {
				return err
			}
		}
		for _, i := range batch {
			if err := forgetOne(i); err != nil {
				return err
			}
		}
		return nil
	})
}

// step deletes a batch, and returns the messages that it could not decide.
func (f *Forget) step(ctx context.Context, batch []int) (undecided []int, err error) {
	removed, err := f.removeBatch(ctx, batch)
	if obstructed(err) && ctx.Err() == nil {
		return nil, errObstructed
	}
	if err != nil {
		return nil, err
	}
	for _, i := range batch {
		if had, decided := removed[f.IDs[i]]; decided {
			f.Report(i, had)
		} else {
			undecided = append(undecided, i)
		}
	}
	return undecided, nil
}

func obstructed(err error) bool {
	rolledBack := !errors.Is(err, fault.ErrCommitUnknown)
	return rolledBack && (pgerr.WaitEnded(err) || pgerr.State(err) == pgerr.Deadlock || errors.Is(err, fault.ErrNoPartition))
}

// Preview reports what Run would do. It passes a message to inFlight if it is leased, or, with the error, if the wait for the
// table timed out.
func (f *Forget) Preview(ctx context.Context, inFlight func(index int, waitErr error)) error {
	return f.inBatches(func(batch []int) error {
		records, err := f.lookUp(ctx, batch)
		if err != nil && (!pgerr.WaitEnded(err) || ctx.Err() != nil) {
			return f.Table.Explain(ctx, "read the records", err)
		}
		for _, i := range batch {
			if found := records[f.IDs[i]]; err != nil || found.State == sqlgen.RecordHeld && found.Expired.IsZero() {
				inFlight(i, err)
			} else {
				f.Report(i, found.State == sqlgen.RecordProcessed)
			}
		}
		return nil
	})
}

func (f *Forget) inBatches(step func(batch []int) error) error {
	pending := f.sorted()
	for size := firstForgetBatch; len(pending) > 0; {
		batch, start := pending[:min(size, len(pending))], time.Now()
		switch err := step(batch); {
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

// sortKey holds the first bytes of an id, which spares most comparisons a cache miss.
type sortKey struct {
	prefix uint64
	index  int
}

// sorted returns the messages sorted by id, the order in which ProcessBatch locks records. Empty and repeated ids are reported
// here and omitted.
func (f *Forget) sorted() []int {
	keys := make([]sortKey, len(f.IDs))
	for i, id := range f.IDs {
		var prefix [8]byte
		copy(prefix[:], id)
		keys[i] = sortKey{prefix: binary.BigEndian.Uint64(prefix[:]), index: i}
	}
	slices.SortFunc(keys, func(a, b sortKey) int {
		if a.prefix != b.prefix {
			return cmp.Compare(a.prefix, b.prefix)
		}
		return cmp.Or(strings.Compare(f.IDs[a.index], f.IDs[b.index]), a.index-b.index)
	})
	pending := make([]int, 0, len(keys))
	for n, key := range keys {
		repeated := n > 0 && key.prefix == keys[n-1].prefix && f.IDs[key.index] == f.IDs[keys[n-1].index]
		if empty := key.prefix == 0; empty || repeated {
			f.Report(key.index, false)
			continue
		}
		pending = append(pending, key.index)
	}
	return pending
}

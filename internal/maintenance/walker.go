// Package maintenance deletes and copies records in bulk, in steps so short that deliveries can continue.
package maintenance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

const (
	// stepTime bounds a step: its size is adjusted until it takes between half of this and all of it.
	stepTime = 50 * time.Millisecond

	// maxPasses ends a walk whose rows stay locked or keep arriving.
	maxPasses = 4
)

// blockJob is the work of Sweep, ForgetBetween or Move.
type blockJob interface {
	// step pauses, processes a range of blocks in one transaction, and returns how long that held locks.
	step(ctx context.Context, r blockRange, pause time.Duration) (time.Duration, error)

	// progress is called after each step.
	progress()

	// missed finds the rows that still need a step, in one snapshot of the whole table.
	missed(ctx context.Context) (rowsByBlock, error)
}

// walker takes a job through a table in physical order, which needs no index.
//
// Reaching the last block proves nothing. VACUUM FULL, CLUSTER, a restore or an UPDATE can put a row behind the cursor, and a
// failover can undo steps. So the walker then asks the job what it missed, and visits those blocks again.
type walker struct {
	pause, maxTime time.Duration
	size, maxSize  int64 // blocks per step
	next           int64 // the cursor; 0 after a complete walk
	blocks         int64 // the size of the table
}

// Options are the fields that txidem.SweepOptions and txidem.MoveOptions share, with the defaults applied.
type Options struct {
	Pause, MaxTime time.Duration
	From           int64
}

func newWalker(o Options, size, maxSize int64) walker {
	return walker{pause: o.Pause, maxTime: o.MaxTime, next: o.From, size: size, maxSize: maxSize}
}

// measure reads the size of a table. A step takes its range from every partition, so these share the step size.
func (w *walker) measure(ctx context.Context, q dbconn.Querier, table string) error {
	var tables int64
	err := q.Row(ctx, sqlgen.TableSize, table).Scan(&w.blocks, &tables)
	w.maxSize = max(w.maxSize/max(tables, 1), 1)
	w.size = min(w.size, w.maxSize)
	return err
}

// walk runs until the job is complete or the time is up. It returns the number of rows that the last pass still missed.
func (w *walker) walk(ctx context.Context, job blockJob) (remaining int64, err error) {
	start := time.Now()
	pending := []blockRange{{w.next, w.blocks}}
	for passes := 1; ; passes++ {
		if complete, err := w.pass(ctx, job, pending, start); !complete {
			return 0, err
		}
		missed, err := job.missed(ctx)
		if err != nil {
			return 0, err
		}
		if len(missed) == 0 || passes == maxPasses {
			w.next = 0
			return missed.total(), nil
		}
		pending = missed.ranges()
		w.blocks = max(w.blocks, pending[len(pending)-1].to)
	}
}

// pass visits ascending ranges of blocks. It takes at least one step, so the cursor of a pass that ran out of time is not 0.
func (w *walker) pass(ctx context.Context, job blockJob, pending []blockRange, start time.Time) (complete bool, err error) {
	w.next = pending[0].from
	for pause := time.Duration(0); ; pause = w.pause {
		from := min(max(w.next, pending[0].from), w.blocks)
		if err := w.visit(ctx, job, blockRange{from, min(from+w.size, w.blocks)}, pause); err != nil {
			return false, err
		}
		for len(pending) > 0 && pending[0].to <= w.next {
			pending = pending[1:]
		}
		if len(pending) == 0 || w.maxTime > 0 && time.Since(start) >= w.maxTime {
			return len(pending) == 0, nil
		}
	}
}

// visit takes one step and sizes the next.
func (w *walker) visit(ctx context.Context, job blockJob, r blockRange, pause time.Duration) error {
	took, err := job.step(ctx, r, pause)
	switch {
	case err != nil:
		return err
	case took > stepTime:
		w.size = max(w.size/2, 1)
	case took < stepTime/2:
		w.size = min(w.size*2, w.maxSize)
	}
	w.next = r.to
	job.progress()
	return nil
}

// blockRange includes from and excludes to.
type blockRange struct{ from, to int64 }

// args returns the bounds as tids, followed by more arguments.
func (r blockRange) args(more ...any) []any {
	return append([]any{fmt.Sprintf("(%d,0)", r.from), fmt.Sprintf("(%d,0)", r.to)}, more...)
}

// rowsByBlock counts rows by the number of their block.
type rowsByBlock map[int64]int64

func (r rowsByBlock) total() (n int64) {
	for _, rows := range r {
		n += rows
	}
	return n
}

func (r rowsByBlock) ranges() (ranges []blockRange) {
	for _, block := range slices.Sorted(maps.Keys(r)) {
		ranges = append(ranges, blockRange{block, block + 1})
	}
	return ranges
}

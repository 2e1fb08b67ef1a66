package kafkatx

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/consume"
)

// rotateInterval is long because a repair that falls between the two attempts of a round lets the newer record overtake.
const rotateInterval = 10 * time.Second

// source supplies a lane with records that have an order: those of a partition, or of one of its keys.
type source interface {
	// take returns up to n records.
	take(n int) []*kgo.Record

	// mayPass reports whether a lane that holds this many records may try a newer one.
	mayPass(held int) bool
}

// lane decides which records of a source are attempted next. One goroutine uses it.
//
// Each round attempts the oldest open record. If the policy holds that one only instead of dead-lettering it, the round also
// attempts one newer record, whose success would show that the fault lies with the held ones.
type lane struct {
	p      *partition
	source source
	policy *consume.Consumer
	open   []*delivery // oldest first
	size   int         // of the next batch
	turn   int         // rotates through the held records
	passed time.Time   // when a record was last received, or attempted behind the oldest
	fence  int64       // follows the newest record that was dead-lettered; zero if there is none

	reserved bool // the slot for the next attempt is already acquired
	timedOut bool // on a dead letter while stopping, which waits for one timeout and not for one per record
}

// delivery is a record that the handler has yet to finish.
type delivery struct {
	*consume.Delivery
	record  *kgo.Record
	verdict consume.Verdict // the latest; zero before the first
	due     time.Time       // when the verdict's delay ends
}

func (d *delivery) judged() bool { return d.verdict.Action != 0 }

func (d *delivery) finished() bool {
	return d.verdict.Action == consume.Ack || d.verdict.Action == consume.DeadLetter
}

// blocks reports whether newer records have to wait for d.
func (d *delivery) blocks() bool { return !d.verdict.Passable }

// wait sleeps for the rest of the verdict's delay.
func (d *delivery) wait(ctx context.Context) {
	rest := d.verdict
	if rest.After = time.Until(d.due); rest.After > 0 {
		d.Sleep(ctx, rest)
	}
}

// run takes the next records from the buffer, and returns when all that it took are finished or ctx has ended.
func (l *lane) run(ctx context.Context) {
	if l.policy.AdmitPartition(ctx) {
		l.receive(l.size)
	}
	l.drain(ctx)
}

// drain returns when the open records are finished or ctx has ended.
func (l *lane) drain(ctx context.Context) {
	for len(l.open) > 0 && ctx.Err() == nil {
		l.round(ctx)
	}
	l.abandon(ctx)
}

// abandon leaves the open records to the next owner, except for those that it would mistake for duplicates.
func (l *lane) abandon(ctx context.Context) {
	for _, d := range l.open {
		d.Close()
		if d.verdict.Committed {
			d.verdict.Action = consume.DeadLetter
		}
	}
	l.finish(ctx, l.open)
}

func (l *lane) receive(n int) {
	for _, r := range l.source.take(n) {
		destination := cmp.Or(l.p.c.deadLetter, "DeadLetterStore")
		receipt := consume.Receipt{Attrs: l.p.attrs(slog.Int64("offset", r.Offset), slog.String("deadLetter", destination))}
		l.open = append(l.open, &delivery{Delivery: l.policy.Receive(receipt), record: r})
		l.passed = time.Now()
	}
}

func (l *lane) round(ctx context.Context) {
	oldest := l.open[0]
	next := l.next()
	if next == nil {
		oldest.wait(ctx)
		next = l.rotate()
	} else {
		next.wait(ctx)
	}
	batch := l.oldestBatch()
	l.attempt(ctx, batch)
	if next != oldest && !oldest.blocks() {
		l.attempt(ctx, []*delivery{next})
		l.passed = time.Now()
	}
	if len(batch) == 1 { // after a batch, the oldest record may be held next, and the pause should not end in between
		l.releaseBlocked()
	}
}

// passable returns how many records precede the first that blocks.
func (l *lane) passable() int {
	if i := slices.IndexFunc(l.open, (*delivery).blocks); i >= 0 {
		return i
	}
	return len(l.open)
}

// next returns the first record that blocks, taking one from the source if necessary. It returns nil if there is none, or if
// the policy admits no new record.
func (l *lane) next() *delivery {
	i := l.passable()
	if i == 0 || i < len(l.open) && l.open[i].judged() {
		return l.open[i]
	}
	admitting := l.source.mayPass(i)
	if admitting && i == len(l.open) {
		l.receive(1)
	}
	if admitting && i < len(l.open) {
		return l.open[i]
	}
	return nil
}

// rotate returns the oldest held record, or now and then each of the others in turn: the oldest may still fail when they have
// been repaired.
func (l *lane) rotate() *delivery {
	held := l.passable()
	if held == 1 || time.Since(l.passed) < rotateInterval {
		return l.open[0]
	}
	l.turn = l.turn%(held-1) + 1
	return l.open[l.turn]
}

// oldestBatch returns the records to attempt with the oldest. One that has failed is attempted alone.
func (l *lane) oldestBatch() []*delivery {
	batch := l.open[:min(l.size, len(l.open))]
	if i := slices.IndexFunc(batch, (*delivery).judged); i >= 0 {
		return batch[:max(i, 1)]
	}
	return batch
}

// releaseBlocked ends the holds of records that wait behind another. They cannot be retried, so their holds could keep every
// other partition paused. Each needs a new verdict before it is passed.
func (l *lane) releaseBlocked() {
	for _, d := range l.open[min(l.passable()+1, len(l.open)):] {
		if d.verdict.Action == consume.Hold {
			d.Close()
			d.verdict.Action, d.verdict.Passable = consume.Wait, false
		}
	}
}

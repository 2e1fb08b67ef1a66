package kafkatx

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/txidem"
)

// attempt calls the handler, unless ctx has ended, and removes the finished records from the lane.
func (l *lane) attempt(ctx context.Context, batch []*delivery) {
	if !l.reserved && !l.policy.Acquire(ctx) {
		return
	}
	l.reserved = false
	if len(batch) == 1 {
		batch[0].decide(batch[0].Try(ctx, func(ctx context.Context) error { return l.call(ctx, batch)[0] }))
	} else {
		l.tryBatch(ctx, batch)
	}
	if l.p.c.byKey {
		// Dead letters share one producer or the store's pool. Without the slot, thousands of keys could queue and time out.
		defer l.policy.Release()
	} else {
		l.policy.Release()
	}
	if l.finish(ctx, batch) == len(batch) {
		l.size = min(2*l.size, l.p.c.batchSize)
	}
	l.open = slices.DeleteFunc(l.open, (*delivery).finished)
}

func (d *delivery) decide(v consume.Verdict) { d.verdict, d.due = v, time.Now().Add(v.After) }

// tryBatch counts the failure of a whole batch against none of its records, because one may have stopped the others.
func (l *lane) tryBatch(ctx context.Context, batch []*delivery) {
	deliveries := make([]*consume.Delivery, len(batch))
	for i, d := range batch {
		deliveries[i] = d.Delivery
	}
	errs := l.policy.TryBatch(ctx, deliveries, func(ctx context.Context) []error { return l.call(ctx, batch) })
	if slices.ContainsFunc(errs, func(err error) bool { return !txidem.Retryable(err) }) {
		for i, d := range batch {
			d.decide(d.Judge(ctx, errs[i]))
		}
		return
	}
	l.size = 1
	if fault.Of(errs[0]) == fault.Outage {
		batch[0].decide(batch[0].Judge(ctx, errs[0]))
		return
	}
	s := l.policy.Backoff.Settle(errs[0], 1)
	if !s.InFlight {
		batch[0].Log(ctx, slog.LevelWarn, "batch failed; retrying one record at a time", errs[0], slog.Duration("after", s.After))
	}
	batch[0].due = time.Now().Add(s.After)
}

// finish carries out the final verdicts of a batch, and returns their number.
func (l *lane) finish(ctx context.Context, batch []*delivery) (finished int) {
	for _, d := range batch {
		switch {
		case !d.finished():
			continue
		case d.verdict.Action == consume.Ack:
			l.p.settle(d.record)
		case !l.timedOut:
			l.timedOut = errors.Is(l.p.deadLetter(ctx, d), context.DeadlineExceeded) && ctx.Err() != nil
		}
		if d.verdict.Action == consume.DeadLetter {
			l.fence = max(l.fence, d.record.Offset+1)
		}
		d.Close()
		finished++
	}
	return finished
}

// call passes copies to the handler, so that retries and dead letters have the originals.
func (l *lane) call(ctx context.Context, batch []*delivery) []error {
	records := make([]*kgo.Record, len(batch))
	for i, d := range batch {
		records[i] = clone(d.record)
	}
	errs := make([]error, len(batch))
	for i, result := range complete(l.p.c.handle(ctx, records), len(batch)) {
		errs[i] = result.Err
		if result.Err != nil && result.ID != "" {
			batch[i].MessageID = result.ID
		}
	}
	return errs
}

func clone(original *kgo.Record) *kgo.Record {
	r := *original
	r.Key, r.Value, r.Headers = slices.Clone(r.Key), slices.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i].Value = slices.Clone(h.Value)
	}
	return &r
}

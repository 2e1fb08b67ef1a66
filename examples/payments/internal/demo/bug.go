package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/examples/payments/internal/worker"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// bugPayments does not depend on -messages, so that the bug always hits some payments and the run stays short.
const bugPayments = 100

// bugRun is the last run: a buggy release, its fix and the retry of its dead letters.
type bugRun struct {
	*demo
	payments Plan
	tables   *schema
	store    *deadletter.Store
}

func (d *demo) recoverFromBug(ctx context.Context) (r Recovery, err error) {
	b := &bugRun{demo: d, payments: NewPlan(d.config.Seed, bugPayments, 0)}
	if b.tables, err = createSchema(ctx, d.database.dsn, worker.Buggy); err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, b.tables.drop(ctx)) }()
	if b.store, err = worker.NewStore(b.tables.pool, b.tables.name); err != nil {
		return r, err
	}
	if err := b.runBuggy(ctx); err != nil {
		return r, err
	}
	if r.before, err = b.inspect(ctx); err != nil {
		return r, err
	}
	if r.transcript, err = b.runFixed(ctx); err != nil {
		return r, err
	}
	r.payments = bugPayments
	r.after, err = b.inspect(ctx)
	return r, err
}

// runBuggy returns when every message is acked, so only a retry can charge the rejected payments.
func (b *bugRun) runBuggy(ctx context.Context) error {
	bodies, err := b.payments.Bodies(time.Now())
	if err != nil {
		return err
	}
	if err := b.broker.Fill(ctx, string(worker.Buggy), bodies); err != nil {
		return fmt.Errorf("publish the messages: %w", err)
	}
	bar := newProgress(b.config.Progress, worker.Buggy.Title(), len(bodies))
	defer bar.end()
	s := newShift(b.unacked(worker.Buggy), b.workerConfig(worker.Buggy, b.tables.name), nil)
	return s.work(ctx, 1, func(left int) { bar.set(len(bodies) - left) })
}

// runFixed starts the fixed worker on the same queue, marks the letters and waits for their retries.
func (b *bugRun) runFixed(ctx context.Context) (transcript string, err error) {
	config := b.workerConfig(worker.Buggy, b.tables.name)
	config.Mode = worker.Transactional
	s := newShift(func(ctx context.Context) (int, error) {
		_, marked, err := b.countLetters(ctx)
		return marked, err
	}, config, nil)
	defer s.stop()
	if err := s.start(1); err != nil {
		return "", err
	}
	if transcript, err = b.markLetters(ctx); err != nil {
		return "", err
	}
	return transcript, s.await(ctx, func(int) {})
}

func (b *bugRun) countLetters(ctx context.Context) (all, marked int, err error) {
	groups, err := b.store.Count(ctx, deadletter.Filter{})
	for _, g := range groups {
		all, marked = all+int(g.Letters), marked+int(g.Marked)
	}
	return all, marked, err
}

func (b *bugRun) inspect(ctx context.Context) (s snapshot, err error) {
	if s.letters, _, err = b.countLetters(ctx); err != nil {
		return s, err
	}
	s.audit, err = b.tables.audit(ctx, b.payments)
	return s, err
}

package worker

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem/envelope"
)

// longestPause is the most that a message, the answer to a mail and an ack spend on their simulated ways to and from the
// worker. On one machine these ways take no time at all, and a worker would hardly ever be caught on them. The pauses
// are the same for all three handlers, and nothing is right or wrong because of them.
const longestPause = 4 * time.Millisecond

// Run consumes the queue until lifeline ends, which is when the parent closes it or dies. It reports to reports.
func Run(ctx context.Context, cfg Config, lifeline io.Reader, reports io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, lifeline)
		cancel()
	}()
	err := run(ctx, cfg, reports)
	if ctx.Err() != nil {
		return nil // asked to end
	}
	return err
}

func run(ctx context.Context, cfg Config, reports io.Writer) error {
	w := &worker{
		reports: reports,
		pauses:  rand.New(rand.NewPCG(cfg.Seed, uint64(cfg.Number))), //nolint:gosec // pauses, and numbers from 0
	}
	pool, err := openPool(ctx, cfg, commitTracer{w})
	if err != nil {
		return fmt.Errorf("worker: open the database: %w", err)
	}
	defer pool.Close()
	store, err := NewStore(pool, cfg.Schema)
	if err != nil {
		return fmt.Errorf("worker: create the dead-letter store: %w", err)
	}
	handle, err := w.newHandler(ctx, pool, cfg)
	if err != nil {
		return err
	}
	w.report(Ready, nil)
	if err := cfg.Queue.Consume(ctx, store, w.delivery(handle)); err != nil {
		return fmt.Errorf("worker: consume: %w", err)
	}
	return nil
}

// worker processes one message at a time.
type worker struct {
	reports    io.Writer
	pauses     *rand.Rand
	delivering atomic.Bool
}

// delivery tells the parent how far a delivery has come, from its arrival to its ack.
func (w *worker) delivery(handle payment.Handler) payment.Handler {
	return func(ctx context.Context, msg envelope.Envelope) error {
		w.delivering.Store(true)
		defer w.delivering.Store(false)
		w.pause()
		w.report(Received, nil)
		err := handle(ctx, msg)
		w.pause()
		if err != nil {
			w.report(Failed, err)
		} else {
			w.report(Acking, nil)
		}
		return err
	}
}

func (w *worker) pause() { time.Sleep(time.Duration(w.pauses.Int64N(int64(longestPause)))) }

func (w *worker) report(stage Stage, err error) {
	r := Report{Stage: stage}
	if err != nil {
		r.Text = err.Error()
	}
	r.write(w.reports)
}

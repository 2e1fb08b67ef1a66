package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/examples/payments/internal/fleet"
	"github.com/txidem/txidem-go/examples/payments/internal/worker"
)

const (
	pollEvery  = 50 * time.Millisecond
	stallLimit = 30 * time.Second // without a single ack
)

// backlog returns how many messages the workers have yet to finish.
type backlog func(context.Context) (int, error)

// shift is one run's work: workers drain a queue while some of them are killed. It is used by one goroutine.
type shift struct {
	left   backlog
	config worker.Config // of every worker
	kills  []Kill        // that are still to come
	fleet  *fleet.Fleet
	last   map[*fleet.Worker]worker.Report // what each worker reported last
	doomed map[*fleet.Worker]bool          // a kill is on its way to them
	due    chan *fleet.Worker              // workers whose time has come

	stall stall

	deliveries  int // that workers have reported
	killed      int
	afterCommit int             // workers killed between COMMIT and ack
	mailing     map[string]bool // messages whose worker was killed between the beginning of the mail and the ack
	lastFailure string
}

func newShift(left backlog, config worker.Config, kills []Kill) *shift {
	return &shift{
		left:    left,
		config:  config,
		kills:   kills,
		fleet:   fleet.New(),
		last:    map[*fleet.Worker]worker.Report{},
		doomed:  map[*fleet.Worker]bool{},
		due:     make(chan *fleet.Worker, len(kills)), // a timer never waits for its reader
		mailing: map[string]bool{},
	}
}

// work starts the workers and returns when nothing is left. No worker is there then, nor after an error.
func (s *shift) work(ctx context.Context, workers int, progress func(left int)) error {
	defer s.stop()
	if err := s.start(workers); err != nil {
		return err
	}
	return s.await(ctx, progress)
}

func (s *shift) start(workers int) error {
	for range workers {
		if err := s.fleet.Start(s.config); err != nil {
			return err
		}
	}
	return nil
}

func (s *shift) stop() { s.fleet.Stop(s.note) }

// await follows the workers until nothing is left.
func (s *shift) await(ctx context.Context, progress func(left int)) error {
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	var err error
	for drained := false; err == nil && !drained; {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case e := <-s.fleet.Events():
			err = s.handle(e)
		case victim := <-s.due:
			victim.Kill()
		case <-poll.C:
			drained, err = s.poll(ctx, progress)
		}
	}
	return err
}

// poll asks how much is left. It is an error when that has not become less for long.
func (s *shift) poll(ctx context.Context, progress func(left int)) (drained bool, err error) {
	left, err := s.left(ctx)
	if err != nil {
		return false, fmt.Errorf("count the messages that are left: %w", err)
	}
	progress(left)
	if left > 0 && s.stall.tooLong(left) {
		return false, s.stalled(left)
	}
	return left == 0, nil
}

// handle keeps track of the worker, and may doom it.
func (s *shift) handle(e fleet.Event) error {
	if e.Exited {
		return s.replace(e)
	}
	s.note(e)
	s.aim(e)
	return nil
}

// note remembers what a worker has reported.
func (s *shift) note(e fleet.Event) {
	s.last[e.Worker] = e.Report
	switch e.Report.Stage {
	case worker.Received:
		s.deliveries++
	case worker.Failed:
		s.lastFailure = e.Report.Text
	case worker.Ready, worker.Committed, worker.Mailing, worker.Acking: // remembered above
	}
}

// aim dooms the worker if the next kill is due and wants a worker at this stage.
func (s *shift) aim(e fleet.Event) {
	if len(s.kills) == 0 || s.doomed[e.Worker] {
		return
	}
	next := s.kills[0]
	if s.deliveries < next.After || e.Report.Stage != next.Aim {
		return
	}
	s.kills = s.kills[1:]
	s.doomed[e.Worker] = true
	time.AfterFunc(next.Delay, func() { s.due <- e.Worker })
}

// replace counts a killed worker and starts a new one in its place. A worker that ended for another reason ends the demo.
func (s *shift) replace(e fleet.Event) error {
	last := s.last[e.Worker]
	wasDoomed := s.doomed[e.Worker]
	s.fleet.Remove(e.Worker)
	delete(s.last, e.Worker)
	delete(s.doomed, e.Worker)
	if !wasDoomed {
		return fmt.Errorf("a worker exited unexpectedly: %s", e.End)
	}
	s.countKill(last)
	return s.fleet.Start(s.config)
}

// countKill counts a worker by the last thing that it reported.
//
// A kill counts as between COMMIT and ack when the last thing the worker reported was that the server had confirmed a
// COMMIT, or that it began to mail, which is after it. The count can be too low and not too high: a worker that dies
// after the server's COMMIT and before its report of it is not counted, and a worker reports that it is about to ack before
// it does.
func (s *shift) countKill(last worker.Report) {
	s.killed++
	if last.Stage == worker.Mailing {
		s.mailing[last.Text] = true
	}
	if last.Stage == worker.Committed || last.Stage == worker.Mailing {
		s.afterCommit++
	}
}

func (s *shift) stalled(left int) error {
	err := fmt.Errorf("no message was acked for %v, and %d are left", stallLimit, left)
	if s.lastFailure != "" {
		err = fmt.Errorf("%w; the last error of a handler was: %s", err, s.lastFailure)
	}
	return err
}

// stall notices when a number has not fallen for long.
type stall struct {
	best  int
	since time.Time
}

func (s *stall) tooLong(n int) bool {
	if n < s.best || s.since.IsZero() {
		s.best, s.since = n, time.Now()
	}
	return time.Since(s.since) > stallLimit
}

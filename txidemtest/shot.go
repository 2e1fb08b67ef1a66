package txidemtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/txidem/txidem-go/internal/pgproxy"
)

// point is a message of a delivery: the place of a fault.
type point struct {
	direction pgproxy.Direction
	index     int
	kind      byte
	of        statement
}

// executes reports whether the message has the server carry out a statement.
func (p point) executes() bool {
	return p.direction == pgproxy.ToServer && (p.kind == 'E' || p.kind == 'Q')
}

// inFlight reports whether the message comes when a delivery has claimed its own, and has not done its work.
func (p point) inFlight() bool { return p.executes() && p.of.part() != atClaim }

// repeats reports whether the message is one more row of a result, or more data of a COPY: the first stands for all.
func (p point) repeats(before []point) bool {
	row := p.kind == 'd' || p.kind == 'D' && p.direction == pgproxy.ToClient
	return row && len(before) > 0 && before[len(before)-1].kind == p.kind
}

// shot is a message that is delivered, and the fault that is to fire in its first delivery.
type shot struct {
	*breaker
	ctx   context.Context
	id    string
	fault fault // none when it has no strike
	at    point

	mu     sync.Mutex
	record bool       // the messages are to be written down in points
	points [2][]point // by direction
	fired  bool
	over   bool   // the delivery that was to be broken has returned
	struck string // the message that was
	part   string // of the delivery

	stop     func()         // cancels the context of that delivery
	expire   func()         // ends it as its deadline would
	returned chan struct{}  // closed when it has returned
	running  sync.WaitGroup // the fault
	copied   error          // what became of a copy at the same time
	gone     bool           // a copy was acked while the delivery was held: no other will come
	stubborn bool           // the delivery went on when its context had ended
	failed   bool           // the delivery has returned an error: others came after it
	broken   error          // why the fault did not come about
}

// hook is the proxy's: it fires at the message that the shot is for.
func (s *shot) hook(m pgproxy.Message) pgproxy.Verdict {
	if !s.mark(m, s.trace.note(m)) {
		return pgproxy.Pass
	}
	defer s.running.Done()
	return s.fault.strike(s, m)
}

// mark reports whether the fault is to fire at a message, and notes that it has.
func (s *shot) mark(m pgproxy.Message, about statement) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := point{m.Direction, m.Index, m.Type, about}
	if s.record && !p.repeats(s.points[m.Direction]) {
		s.points[m.Direction] = append(s.points[m.Direction], p)
	}
	if s.fault.strike == nil || !s.hits(p) || s.fired || s.over {
		return false
	}
	s.running.Add(1)
	s.fired = true
	s.part = about.part()
	s.struck = fmt.Sprintf("%v (%s %s)", about, m.Direction, m.Name())
	if m.Direction == pgproxy.ToClient {
		s.struck = "the response to " + s.struck
	}
	return true
}

func (s *shot) hits(p point) bool {
	if s.fault.where != nil {
		return s.fault.where(p)
	}
	return p.direction == s.at.direction && p.index == s.at.index
}

// end waits until the fault is over, or calls it off.
func (s *shot) end() {
	s.mu.Lock()
	s.over = true
	s.mu.Unlock()
	s.running.Wait()
	s.line.proxy.Release()
}

const (
	deliveryLimit   = 30 * time.Second      // the deadline of a delivery that is not broken by one
	mostDeliveries  = 20                    // after which a broker calls a message poison
	redeliveryPause = 10 * time.Millisecond // before the second redelivery, and as much longer before each one after it
)

// run has the message delivered until it is acked. The fault fires in the first delivery.
func (s *shot) run() error {
	s.line.proxy.Observe(s.hook)
	limited, expire := withDeadline(s.ctx, deliveryLimit)
	defer expire()
	ctx, stop := context.WithCancel(limited)
	defer stop()
	s.stop, s.expire, s.returned = stop, expire, make(chan struct{})
	err := s.attempt(ctx)
	close(s.returned)
	s.end()
	switch {
	case s.gone:
		return nil
	case err != nil && !errors.Is(err, errNoReturn):
		s.failed = true
		err = s.untilAcked()
	}
	return errors.Join(err, s.copied)
}

// untilAcked delivers the message until a delivery ends without an error.
func (s *shot) untilAcked() (err error) {
	for n := range mostDeliveries {
		time.Sleep(time.Duration(n) * redeliveryPause)
		if err = s.deliverOnce(); err == nil || errors.Is(err, errNoReturn) {
			return err
		}
	}
	return fmt.Errorf("never acked in %d deliveries: %w", mostDeliveries, err)
}

func (s *shot) deliverOnce() error {
	ctx, stop := context.WithTimeout(s.ctx, deliveryLimit)
	defer stop()
	return s.attempt(ctx)
}

func (s *shot) attempt(ctx context.Context) error {
	return returning(ctx, func() error { return s.deliver(ctx, s.line.pool, s.id) })
}

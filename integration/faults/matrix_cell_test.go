package faults

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// point is a message of the clean exchange: the place of a fault.
type point struct {
	direction pgproxy.Direction
	index     int
	kind      byte
	name      string
	where     string // what the delivery was doing: one of the report's columns
	grouped   bool   // the calls have been claimed together, by this message or an earlier one
}

func (s *shot) pointOf(m pgproxy.Message) point {
	return point{m.Direction, m.Index, m.Type, m.String(), s.story.at(), s.story.grouped.Load()}
}

// mostDeliveries is how often a broker delivers a message before it calls it poison.
const mostDeliveries = 20

// errBroken says that a promise was broken, in a way that a redelivery could hide: there is none.
var errBroken = errors.New("a broken promise")

// deliver has the message delivered until it is acked.
func (s *shot) deliver(ctx context.Context, deadline time.Duration) error {
	var err error
	for range mostDeliveries {
		if err = s.deliverOnce(ctx, deadline); err == nil {
			s.story.acked++
			return nil
		}
		if errors.Is(err, errBroken) {
			return err
		}
		if stumbles(err) {
			s.story.stumbled.Store(true)
		}
		s.line.proxy.Release()
		if errors.Is(err, txidem.ErrInFlight) {
			if err := s.line.lapse(ctx, s.story); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("%w in %d deliveries: %w", errNeverAcked, mostDeliveries, err)
}

func (s *shot) deliverOnce(ctx context.Context, deadline time.Duration) error {
	ctx, stop := s.begin(ctx, deadline)
	defer stop()
	defer s.end()
	s.story.reach(atClaim)
	return s.line.mode.deliver(ctx, s.line, s.story)
}

// mostStrays is how often a delivery may exchange other messages than the clean ones.
const mostStrays = 3

// mostBrokenGroups is how often a busy machine may break up a group, whose lock waits and duration are limited. Its members
// then run alone, and exchange other messages.
const mostBrokenGroups = 10

// cell breaks one delivery at p and asserts what is promised.
func (l *line) cell(t *testing.T, f fault, p point) {
	t.Helper()
	for strays := 0; ; {
		l.prepare(t)
		s := &shot{line: l, story: l.next(t), fault: f, at: p}
		l.proxy.Observe(s.hook)
		err := s.deliver(t.Context(), l.deadline)
		l.proxy.Observe(nil)
		l.proxy.Release()
		fired, stray, struck := s.result()
		require.NoError(t, struck, "the fault at %s", p.name)
		found := l.judge(t, s, err)
		if fired {
			report.injected(l.mode.promise, f.name, p.where, 1)
			report.doubled(l.mode.promise, f.name, found.doubled)
			report.lost(l.mode.promise, f.name, found.lost)
			report.leaked(l.mode.promise, f.name, found.leaked)
			return
		}
		if stray != nil && strays < mostStrays {
			strays++ // the delivery before has left the pool another connection, which prepares a statement anew
			continue
		}
		if l.script.group != nil && !f.deadline && strays < mostBrokenGroups {
			strays++
			continue
		}
		// The machine was too slow for the deadline, which ended the delivery before the message was due.
		require.True(t, f.deadline && l.deadline < ampleTime, "the fault did not fire at %s: %v", p.name, stray)
		l.deadline *= 2
	}
}

// finding is what is wrong after a message was acked.
type finding struct{ doubled, lost, leaked int }

// judge asserts the invariant after the message was acked with err nil: one effect, one record, nothing left behind. A
// further copy of the message must change nothing. Of a lease there can be one more effect for each delivery that left its
// own in doubt. WrapSeen promises at least one effect, and a record unless it said that there is none.
func (l *line) judge(t *testing.T, s *shot, err error) finding {
	t.Helper()
	leaked, leak := l.settle(t.Context())
	assert.NoError(t, leak)
	if l.mode.promise == deadLettered {
		l.finishLetter(t, s.story)
	}
	b := l.balance(t, s.story)
	f := l.compare(b, s.story)
	f.leaked = leaked
	if err != nil {
		f.lost = 1
	}
	assert.NoError(t, err)
	assert.Zero(t, f.lost, "lost: acked %v, %+v", err == nil, b)
	if l.script.group != nil {
		l.judgeCalls(t, s.story)
	}
	messages := len(l.messages(s.story))
	switch l.mode.promise {
	case seenSet:
		assert.True(t, b.records == messages || s.story.forgotten.Load(), "records: %+v", b)
		return f
	case underLease:
		assert.LessOrEqual(t, f.doubled, s.story.unsure, "doubled: %+v", b)
	default:
		assert.Zero(t, f.doubled, "doubled: %+v", b)
	}
	assert.Equal(t, messages, b.records, "records: %+v", b)
	l.deliverAgain(t, s, b)
	return f
}

// deliverAgain delivers one more copy, which changes nothing, unless the mode repeats what it does: once then.
func (l *line) deliverAgain(t *testing.T, s *shot, b balance) {
	t.Helper()
	if l.mode.promise == deadLettered {
		l.deadLetterAgain(t, s.story, b)
		return
	}
	assert.NoError(t, s.deliver(t.Context(), ampleTime), "one more copy")
	if l.mode.repeats {
		for part := range b.parts {
			b.parts[part]++
		}
	}
	assert.Equal(t, b, l.balance(t, s.story), "one more copy")
}

// compare counts what of the effect is there too often, and whether something of it is missing. The parts of an effect
// are written by one transaction, so that each of them is there equally often.
func (l *line) compare(b balance, s *story) (f finding) {
	least, most := l.mode.due(s)
	for _, part := range l.script.parts {
		f.doubled = max(f.doubled, b.parts[part]-most)
		if b.parts[part] < least {
			f.lost = 1
		}
	}
	if len(b.parts) > len(l.script.parts) {
		f.doubled = max(f.doubled, 1) // something that the script undid, or that was refused, is there as well
	}
	return f
}

package txidemtest

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/txidem/txidem-go/txidem"
)

// leak is a message that has not had its effect exactly once, or a delivery that has left something behind.
type leak struct {
	what  string // what became of it
	where string // the fault after which it did; empty when there was none
	mistake
	final bool // what came after it would only repeat it
}

// String returns lines for the log of a test.
func (l *leak) String() string {
	var text strings.Builder
	text.WriteString(l.what)
	for _, line := range [][2]string{{"where:", l.where}, {"cause:", l.cause}, {"next: ", l.next}} {
		if line[1] != "" {
			fmt.Fprintf(&text, "\n  %s %s", line[0], line[1])
		}
	}
	return text.String()
}

// result is what became of a message.
type result struct {
	acked   error // nil, or the last error of a message that was never acked
	settled error // nil, or what is still open when all deliveries have returned
	made    int   // what it had added to the effects when it was acked
	all     int   // what it had added after one more copy
}

// judge counts a message that was broken, and returns its leak, or nil.
func (b *breaker) judge(s *shot, r result) *leak {
	found := b.compare(s, r)
	if found != nil && s.fired {
		found.where = fmt.Sprintf(s.fault.says, s.struck)
	}
	cells := row{}
	switch {
	case found == nil:
	case errors.Is(r.settled, errLeaked), errors.Is(r.acked, errNoReturn), s.stubborn:
		cells.leaked = 1
	case b.more(r.all):
		cells.doubled = 1
	default:
		cells.lost = 1
	}
	cells.fire(s.part)
	b.table.add(s.fault.name, cells)
	return found
}

// compare says what is wrong with a result.
func (b *breaker) compare(s *shot, r result) *leak {
	switch {
	case s.broken != nil:
		return &leak{what: "could not inject a fault: " + s.broken.Error(), final: true}
	case errors.Is(r.acked, errNoReturn):
		return &leak{what: r.acked.Error(), final: true}
	case errors.Is(r.settled, errLeaked):
		return &leak{what: "the deliveries returned but " + r.settled.Error(), mistake: leftOpen, final: true}
	case r.settled != nil:
		return &leak{what: r.settled.Error(), final: true}
	case s.stubborn:
		return &leak{what: "a delivery kept running after its context was done", mistake: ignoresContext, final: true}
	case b.more(r.made):
		return &leak{what: "a fault duplicated the effect: " + b.sum(r.made), mistake: b.clean.doubled()}
	case r.acked != nil:
		m, _ := b.clean.elsewhere() // of another cause the error knows more
		return &leak{what: "a message was " + r.acked.Error(), mistake: m, final: true}
	case r.made != b.one:
		return &leak{what: "a message was acked without its effect: " + b.sum(r.made), mistake: s.lost()}
	case r.all != r.made:
		return &leak{what: "a redelivery duplicated the effect: " + b.sum(r.all), mistake: b.clean.doubled()}
	default:
		return nil
	}
}

// more reports whether the effects have changed by more than those of one message. They may count down.
func (b *breaker) more(made int) bool {
	if b.one < 0 {
		return made < b.one
	}
	return made > b.one
}

func (b *breaker) sum(made int) string {
	return fmt.Sprintf("effects changed by %d, want %d", made, b.one)
}

// failed is the leak of a delivery that had an error without a fault.
func (b *breaker) failed(err error) *leak {
	l := &leak{what: "a delivery failed with no fault injected: " + err.Error(), final: true}
	switch {
	case errors.Is(err, errLeaked):
		l.mistake = leftOpen
	case errors.Is(err, txidem.ErrTxControl):
		l.mistake = endsTransaction(b.trace.take())
	}
	return l
}

// firstFailed is the leak of a first delivery that returned an error.
func (b *breaker) firstFailed(ctx context.Context, err error) *leak {
	l := b.failed(err)
	if l.cause == "" && !errors.Is(err, errNoReturn) && b.worksOnlyIfProcessed(ctx, b.trace.take()) {
		l.mistake = expectsProcessed
	}
	return l
}

// firstSkipped is the leak of a first delivery that was acked without an effect.
func (b *breaker) firstSkipped(ctx context.Context) *leak {
	l := &leak{what: "a message was acked without an effect, with no fault injected", mistake: uncounted}
	if b.worksOnlyIfProcessed(ctx, b.clean.sent) {
		l.mistake = expectsProcessed
	}
	return l
}

package consume

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/txidem"
)

// maxProbeDelay bounds the delay between the attempts of a held message, and so the time to notice a recovery.
const maxProbeDelay = 5 * time.Second

// Receipt is what the broker says about a delivery.
type Receipt struct {
	// Attempt counts the message's deliveries, this one included. Past GiveUpAfter, an earlier one was never settled, and the
	// message may be dead-lettered without an attempt.
	Attempt int

	// Last says that the broker drops the message if this delivery is not settled. Past GiveUpAfter it is then never attempted.
	Last bool

	// Attrs identify the message in logs.
	Attrs []slog.Attr
}

// Action is what to do with a message after an attempt.
type Action int

// The actions. Only Retry counts towards GiveUpAfter; Wait and Hold must not raise the broker's delivery count either.
const (
	Ack        Action = iota + 1
	Retry             // the message failed: try again after the delay, in this process or through the broker
	Wait              // another delivery of the message is in progress: try again after the delay
	Hold              // the system failed: keep the Delivery open, call Sleep and try again
	DeadLetter        // call Delivery.DeadLetter
)

// Verdict is the policy's decision about an attempt.
type Verdict struct {
	Action Action
	After  time.Duration
	Err    error

	// Counted is how many of the message's attempts have counted, for brokers whose delivery count can be set.
	Counted int

	// Passable says that a held message would have been dead-lettered by now, had its failures counted. If MayPass
	// agrees, an ordered source tries the next message, to find out whether any succeeds.
	Passable bool

	// Committed says that the handler may have committed the record with half of its work. Its next delivery would be acked as
	// a duplicate, so the message is dead-lettered instead of being given back.
	Committed bool
}

// Delivery is a message from its receipt until it is settled or given back. It is not safe for concurrent use.
type Delivery struct {
	// MessageID is the id that the handler passed to txidem in a failed attempt. For a batch, the adapter sets it.
	MessageID string

	c       *Consumer
	receipt Receipt
	history history

	attempt   int   // the number of the current attempt
	holds     int   // failures that did not count
	suspected int   // those outside outages; they count after all if the message is blamed for a Program failure
	unstored  int   // failures to store the dead letter
	final     error // replaces further attempts

	randomRef string // for a letter that has no other reference
}

// errUnacked is the error of a message that is dead-lettered without an attempt.
var errUnacked = txidem.Permanent(errors.New("delivery limit reached without an ack; the message may be crashing workers"))

// Receive opens a Delivery, which must be closed.
func (c *Consumer) Receive(r Receipt) *Delivery {
	d := &Delivery{c: c, receipt: r, attempt: max(r.Attempt, 1)}
	if r.Attempt > c.GiveUpAfter && (r.Last || c.breaker.presumeCrash()) {
		d.final = errUnacked
	}
	return d
}

// Close stops counting the message as held, until it fails again.
func (d *Delivery) Close() { d.c.breaker.release(&d.history) }

// Sleep waits for the verdict's delay; a held message wakes as soon as the system works. It returns false when ctx has ended.
func (d *Delivery) Sleep(ctx context.Context, v Verdict) bool {
	if v.Action != Hold {
		return Sleep(ctx, v.After)
	}
	b := d.c.breaker
	return b.await(ctx, &b.advanced, time.After(v.After), func() bool { return b.cleared(&d.history) })
}

// Judge decides what follows an attempt. Call it at most once for each result of TryBatch; a result that is not judged does
// not count.
func (d *Delivery) Judge(ctx context.Context, err error) Verdict {
	s := d.c.Backoff.Settle(err, d.attempt)
	permanent, class := s.Action == txidem.Park, classOf(err, s)
	v := Verdict{Err: err, After: s.After, Counted: d.attempt - 1, Committed: permanent && errors.Is(err, handlertx.ErrEnded)}
	if v.Committed {
		d.final = err
	}
	switch {
	case d.c.breaker.excuse(&d.history, class, v, d.receipt.Attempt > 1 && !permanent):
		return d.hold(ctx, v, class, permanent)
	case err == nil:
		v.Action = Ack
	case s.InFlight:
		v.Action = Wait
	case permanent, d.attempt >= d.c.GiveUpAfter, class == fault.Program && d.attempt+d.suspected >= d.c.GiveUpAfter:
		v.Action, v.After = DeadLetter, 0
	default:
		d.Log(ctx, slog.LevelWarn, "message failed; retrying", err, slog.Int("delivery", d.attempt), slog.Duration("after", v.After))
		d.c.emit(ctx, txidem.ConsumerEvent{Kind: txidem.MessageRetried, Err: err})
		v.Action, v.Counted = Retry, d.attempt
		d.attempt++
	}
	return v
}

// classOf leaves a permanent error to its message, unless a bad release can cause it.
func classOf(err error, s txidem.Settlement) fault.Class {
	if class := fault.Of(err); s.System || class == fault.Program {
		return class
	}
	return fault.Message
}

func (d *Delivery) hold(ctx context.Context, v Verdict, class fault.Class, permanent bool) Verdict {
	if class != fault.Outage {
		if d.holds == 0 {
			d.Log(ctx, slog.LevelWarn, "message failed; holding it until any message succeeds", v.Err)
		}
		v.Passable = permanent || d.attempt+d.suspected >= d.c.GiveUpAfter
		d.suspected++
	}
	d.holds++
	probe := txidem.Backoff{Initial: d.c.Backoff.Initial, Max: min(cmp.Or(d.c.Backoff.Max, maxProbeDelay), maxProbeDelay)}
	v.Action, v.After = Hold, probe.Delay(d.holds)
	return v
}

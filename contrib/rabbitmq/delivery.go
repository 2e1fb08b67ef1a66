package rabbitmqtx

import (
	"context"
	"errors"
	"log/slog"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// delivery implements consume.Message and consume.Storable. It never nacks: that redelivers at once, and spends a quorum
// queue's delivery limit.
type delivery struct {
	*session
	msg       amqp.Delivery
	own       bool          // it was republished for this queue
	tries     int           // the attempts that had counted when the policy got the message
	committed error         // the failure of a handler that may have committed part of its work; it must not run again
	settled   chan struct{} // closed by Ack
	stranded  chan struct{} // receives each failure of GiveBack
}

var errHeadersTooLarge = errors.New("the message's headers are too large to republish it: shorten them or raise frame_max")

func newDelivery(s *session, msg amqp.Delivery) *delivery {
	msg, own := restore(msg, s.queue)
	tries := unacked(msg)
	if own {
		tries += count(msg.Headers[HeaderTries])
	}
	return &delivery{session: s, msg: msg, own: own, tries: tries, settled: make(chan struct{}), stranded: make(chan struct{}, 1)}
}

func (d *delivery) attrs() []slog.Attr {
	return []slog.Attr{slog.String("message_id", d.msg.MessageId), slog.Int("try", d.tries+1)}
}

// Handle calls the handler with a copy of the message.
func (d *delivery) Handle(ctx context.Context) error {
	if d.committed != nil {
		return d.committed
	}
	return d.handle(ctx, isolated(d.msg))
}

// Extend is not possible in RabbitMQ, and is never called; see holdLimit.
func (*delivery) Extend(context.Context) error { return errors.ErrUnsupported }

// Ack removes the message from the source.
func (d *delivery) Ack(ctx context.Context) error {
	defer close(d.settled)
	if d.ending() {
		d.unsubscribe(ctx, nil) // or the ack would fetch another message
	}
	return d.msg.Ack(false)
}

// Delay moves the message to a delay queue.
func (d *delivery) Delay(ctx context.Context, v consume.Verdict) error {
	msg := d.retry(v.Counted)
	if !d.frame.fitsDelayed(msg, d.queue) {
		return errHeadersTooLarge
	}
	return d.replace(ctx, func() error { return d.publishDelayed(ctx, v.After, msg) })
}

// DeadLetter publishes the message to the dead-letter queue.
func (d *delivery) DeadLetter(ctx context.Context, reason string) error {
	if isClosed(d.broken) {
		return consume.ErrLost
	}
	letter := copyOf(d.msg)
	delete(letter.Headers, HeaderTries) // a dead letter that is sent back starts again
	letter.Headers[HeaderQueue], letter.Headers[HeaderError] = d.queue, reason
	d.frame.trim(letter)
	return d.publish(ctx, d.deadLetter, letter)
}

// GiveBack republishes the message, at shutdown or at the hold limit.
func (d *delivery) GiveBack(ctx context.Context, v consume.Verdict) error {
	err := consume.ErrKeep
	if v.Committed && !isClosed(d.stopping) { // its dead letter is pending, and a redelivery would be acked as a duplicate
		d.committed = v.Err
	} else {
		err = d.requeue(ctx, v.Counted, 0)
	}
	if err != nil {
		d.tries = v.Counted
		d.stranded <- struct{}{}
	}
	return err
}

// requeue is Delay for a message that must not stay unacked. One that is too large for a delay queue goes straight to the
// source. One that is too large for that as well is dead-lettered, before the delivery limit drops it.
func (d *delivery) requeue(ctx context.Context, tries int, delay time.Duration) error {
	if err := d.Delay(ctx, consume.Verdict{Counted: tries, After: delay}); !errors.Is(err, errHeadersTooLarge) {
		return err
	}
	msg := d.retry(tries)
	msg.Headers[HeaderQueue] = d.queue // for restore
	if d.frame.excess(msg, 0) == 0 {
		return d.replace(ctx, func() error { return d.publish(ctx, d.queue, msg) })
	}
	return d.replace(ctx, func() error {
		reported := d.policy.Receive(consume.Receipt{Attrs: d.attrs()})
		defer reported.Close()
		_, err := reported.Store(ctx, consume.Verdict{Err: txidem.Permanent(errHeadersTooLarge)}, d, d.DeadLetter)
		return err
	})
}

func (d *delivery) retry(tries int) amqp.Publishing {
	msg := copyOf(d.msg)
	msg.Headers[HeaderTries] = int64(tries)
	if d.policy.DeadLetterStore != nil && d.msg.DeliveryMode != amqp.Persistent {
		msg.Headers[headerDeliveryMode] = int16(d.msg.DeliveryMode)
	}
	return msg
}

// replace acks the message once publish has stored its replacement.
func (d *delivery) replace(ctx context.Context, publish func() error) error {
	if isClosed(d.broken) {
		return consume.ErrLost
	}
	if err := publish(); err != nil {
		return err
	}
	d.warn(ctx, "ack failed; the republished message will arrive twice", d.Ack(ctx), d.attrs()...)
	return nil
}

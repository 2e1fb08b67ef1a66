package rabbitmqtx

import (
	"context"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

const (
	minHold = 2 * time.Second
	maxHold = 10 * time.Minute

	// ackWait is how long the end of a pause may precede the ack of the message that ended it.
	ackWait = time.Second
)

// holdLimit returns how long a message may wait in this process before it is republished. RabbitMQ cannot extend a delivery,
// and reaching consumer_timeout would spend the delivery count. The jitter keeps a paused consumer from giving all of its
// messages back at once.
func (c *consumer) holdLimit() time.Duration {
	return txidem.Backoff{Initial: max(2*min(c.policy.Timeout, maxHold/2), minHold)}.Delay(1)
}

// process returns when the message is settled, or continues in the background if it has to wait in this process.
func (d *delivery) process(ctx context.Context) {
	if unacked(d.msg) > 0 && d.resetDeliveryCount(ctx) {
		return
	}
	release := d.submit(ctx)
	if isClosed(d.settled) {
		release()
		return
	}
	d.held.Go(func() {
		for d.awaitStranded() && ctx.Err() == nil {
			release()
			release = d.submit(ctx)
		}
		release()
	})
}

// submit passes the message to the policy, which gives it back at the hold limit. Call release when it is no longer held.
func (d *delivery) submit(ctx context.Context) (release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	limit := time.AfterFunc(d.holdLimit(), func() { cancel(nil) })
	d.policy.Process(ctx, consume.Receipt{Attempt: d.tries + 1, Attrs: d.attrs()}, d)
	return func() {
		limit.Stop()
		cancel(consume.ErrLost)
	}
}

// awaitStranded waits until the policy is done with the message, and reports whether it is still unacked on a usable channel.
func (d *delivery) awaitStranded() bool {
	select {
	case <-d.stranded:
		return true
	case <-d.settled:
	case <-d.broken:
	}
	return false
}

// resetDeliveryCount republishes a message that the broker has redelivered, before the handler runs. One that crashes its
// worker then backs off and reaches GiveUpAfter, instead of the queue's delivery limit.
func (d *delivery) resetDeliveryCount(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), consume.BrokerTimeout)
	defer cancel()
	if err := d.requeue(ctx, d.tries, d.policy.Backoff.Delay(d.tries)); err != nil {
		d.warn(ctx, "redelivered message not delayed; processing it now", err, d.attrs()...)
		return false
	}
	d.policy.Log(ctx, slog.LevelWarn, "message redelivered after a crash or a broken connection; retrying", d.attrs()...)
	return true
}

// blocksFetching waits while the consumer is paused, and reports whether the message is then still held.
func (d *delivery) blocksFetching(ctx context.Context) bool {
	for paused := false; !isClosed(d.settled) && ctx.Err() == nil; {
		admitting, changed := d.policy.Admitting()
		if admitting && !paused {
			return true
		}
		var resumed <-chan time.Time
		if paused = !admitting; admitting { // replacing the subscription now would reorder a single-active-consumer queue
			changed, resumed = nil, time.After(ackWait)
		}
		select {
		case <-changed:
		case <-resumed:
		case <-d.settled:
		case <-ctx.Done():
		}
	}
	return false
}

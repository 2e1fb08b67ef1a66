package natstx

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// pullWait is how long a pull request waits at the server, and so how long an idle consumer takes to stop.
const pullWait = 2 * time.Second

// fetch requests one message at a time. jetstream's Consume and Messages buffer messages in the client, where nothing extends
// their ack deadline.
func (c *consumption) fetch(ctx context.Context) {
	for c.policy.Admit(ctx) && c.source.usable() {
		m, err := c.next(ctx)
		switch {
		case err == nil:
			c.policy.Fetched(ctx, nil)
			c.policy.Process(ctx, m.receipt(), m)
		case errors.Is(err, nats.ErrTimeout):
			if c.source.usable() {
				c.policy.Fetched(ctx, c.api.disconnected())
			}
		case ctx.Err() == nil:
			err = errors.Join(err, c.source.refresh(ctx, 0))
			if c.source.usable() {
				c.policy.Fetched(ctx, err)
			}
		}
	}
}

// next returns the next message. If that suggests that the consumer was re-created or updated, it checks the consumer first.
func (c *consumption) next(ctx context.Context) (*message, error) {
	previous, from := c.lastDelivery.Load(), c.source.info.Load()
	msg, err := c.pull(ctx)
	if err != nil {
		return nil, err
	}
	meta, err := msg.Metadata()
	if err != nil {
		return nil, err
	}
	m := &message{consumption: c, msg: msg, meta: meta, from: from, received: time.Now()}
	c.lastDelivery.Store(meta.Sequence.Consumer)
	bodyOmitted := len(msg.Data()) == 0 && msg.Headers().Get(nats.MsgSize) != ""
	if meta.Sequence.Consumer > previous && !bodyOmitted {
		return m, nil
	}
	if err := c.source.refresh(context.WithoutCancel(ctx), 0); err != nil {
		if bodyOmitted {
			return nil, err
		}
		warn(ctx, c.policy, "consumer check failed", err)
	}
	m.from = c.source.info.Load()
	return m, nil
}

// pull is not canceled with ctx: a message already on its way would spend a delivery without an attempt.
func (c *consumption) pull(ctx context.Context) (jetstream.Msg, error) {
	c.pulling.RLock()
	defer c.pulling.RUnlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return c.source.consumer.Next(jetstream.FetchMaxWait(pullWait))
}

// endPulls waits for the open pull requests. The fetchers' context must have ended.
func (c *consumption) endPulls() {
	c.stoppedAt = time.Now()
	c.pulling.Lock()
	defer c.pulling.Unlock()
	close(c.pullsEnded)
}

package natstx

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
)

// ackFreshness is how recently the consumer must have been seen for a message to be settled. An ack names only a sequence
// number, so in a re-created stream it removes another message. The protocol has no conditional ack; this narrows the window
// without a request per message.
const ackFreshness = 250 * time.Millisecond

var errRecreated = errors.New("the consumer has been re-created or recovered since the message was delivered")

// message implements consume.Message and consume.Storable.
type message struct {
	*consumption
	msg          jetstream.Msg
	meta         *jetstream.MsgMetadata
	from         *jetstream.ConsumerInfo // the consumer that delivered it
	received     time.Time
	deadLettered bool // Ack sends Term
}

func (m *message) receipt() consume.Receipt {
	attempt, limit := int(min(m.meta.NumDelivered, 1<<30)), m.from.Config.MaxDeliver
	return consume.Receipt{
		Attempt: attempt, Last: limit > 0 && attempt >= limit,
		Attrs: []slog.Attr{slog.Uint64("sequence", m.meta.Sequence.Stream)},
	}
}

func (m *message) Handle(ctx context.Context) error {
	header, err := m.handlerHeaders(ctx)
	if err != nil {
		return err
	}
	return m.handle(ctx, &unanswered{Msg: m.msg, data: bytes.Clone(m.msg.Data()), header: header})
}

func (m *message) Extend(context.Context) error {
	if m.orphaned() {
		return nil
	}
	return m.msg.InProgress()
}

func (m *message) Ack(ctx context.Context) error {
	if err := m.verify(ctx); err != nil {
		return err
	}
	if m.deadLettered {
		return m.msg.Term() // servers before 2.10.4 ignore TermWithReason
	}
	return m.msg.Ack()
}

func (m *message) Delay(ctx context.Context, v consume.Verdict) error {
	if v.Action == consume.Wait {
		return consume.ErrKeep // a redelivery would count towards MaxDeliver
	}
	if err := m.verify(ctx); err != nil {
		return err
	}
	return m.msg.NakWithDelay(v.After)
}

func (m *message) DeadLetter(ctx context.Context, reason string) error {
	original, err := m.originalHeaders(ctx)
	if err != nil {
		return err
	}
	chosen, err := m.dead.store(ctx, m.msg.Data(), m.letterHeaders(original, reason))
	if err != nil {
		return err
	}
	if chosen > 0 {
		m.warn(ctx, "dead letter too large for all Txidem headers", slog.String("subject", m.msg.Subject()))
	}
	m.deadLettered = true
	return nil
}

// GiveBack waits until this consumer has no open pull request, which would receive the message again and spend another
// delivery. The delay covers the requests of other workers that were stopped at the same time.
func (m *message) GiveBack(ctx context.Context, _ consume.Verdict) error {
	if m.receipt().Last {
		return errors.New("MaxDeliver is reached, so the server will not redeliver it: read it from the stream by its sequence")
	}
	for {
		if err := cmp.Or(ctx.Err(), m.Extend(ctx)); err != nil {
			return err
		}
		select {
		case <-m.pullsEnded:
			return m.Delay(ctx, consume.Verdict{Action: consume.Retry, After: time.Until(m.stoppedAt.Add(pullWait))})
		case <-time.After(m.policy.AckDeadline / 4):
		case <-ctx.Done():
		}
	}
}

// verify returns nil if the consumer that delivered the message existed within ackFreshness.
func (m *message) verify(ctx context.Context) error {
	if time.Since(m.received) > ackFreshness {
		if err := m.source.refresh(ctx, ackFreshness); err != nil {
			return fmt.Errorf("check the consumer: %w", err)
		}
	}
	if m.orphaned() {
		return errRecreated
	}
	return nil
}

func (m *message) orphaned() bool { return !m.source.info.Load().Created.Equal(m.from.Created) }

func (m *message) warn(ctx context.Context, text string, attr slog.Attr) {
	m.policy.Log(ctx, slog.LevelWarn, text, append(m.receipt().Attrs, attr)...)
}

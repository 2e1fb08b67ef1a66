package watermilltx

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/internal/consume/hosted"
)

// messageKey recognizes a redelivery. The UUID alone may be empty.
type messageKey struct {
	uuid    string
	payload [sha256.Size]byte
}

// settler is the state of one middleware.
type settler struct {
	policy    *hosted.Policy[messageKey]
	publisher message.Publisher
	poison    string
	warned    sync.Map // the sources that have delivered a message without a UUID
}

func (s *settler) deliver(msg *message.Message, h message.HandlerFunc) ([]*message.Message, error) {
	ctx, source, key := msg.Context(), s.sourceOf(msg), messageKey{msg.UUID, sha256.Sum256(msg.Payload)}
	d := source.Resume(key, consume.Receipt{Attrs: []slog.Attr{slog.String("uuid", msg.UUID)}})
	produced, v := attempt(d, msg, h)
	err := v.Err
	if v.Action == consume.DeadLetter || v.Committed {
		v, err = d.DeadLetter(ctx, v, func(ctx context.Context, _ string) error { return s.publish(ctx, msg, v.Err) })
	}
	if err == nil {
		d.Close()
		return produced, nil
	}
	d.Sleep(ctx, v)
	source.Suspend(key, d, 0)
	return produced, err
}

// sourceOf returns the policy's state for the handler of msg.
func (s *settler) sourceOf(msg *message.Message) *hosted.Source[messageKey] {
	ctx := msg.Context()
	source := s.policy.Source(message.SubscribeTopicFromCtx(ctx) + "/" + message.HandlerNameFromCtx(ctx))
	if msg.UUID == "" {
		if _, warned := s.warned.LoadOrStore(source, true); !warned {
			source.Log(ctx, slog.LevelWarn, "a message has no UUID, so watermilltx.UUID cannot deduplicate it; "+
				"its producer may not use Watermill: take the id from the body or a header, and set RequireID")
		}
	}
	return source
}

// attempt calls h, and repeats that while the message is held. A nack would spend one of the broker's deliveries.
func attempt(d *consume.Delivery, msg *message.Message, h message.HandlerFunc) (produced []*message.Message, v consume.Verdict) {
	ctx := msg.Context()
	for {
		v = d.Judge(ctx, d.Call(ctx, func(ctx context.Context) (err error) {
			msg.SetContext(ctx)
			produced, err = h(msg)
			return err
		}))
		msg.SetContext(ctx) // middleware.Timeout leaves a context that has ended

		// Holding a message whose context never ends would block shutdown.
		if v.Action != consume.Hold || ctx.Done() == nil || !d.Sleep(ctx, v) {
			return produced, v
		}
	}
}

// publish stores msg in the poison topic. Its error wraps cause.
func (s *settler) publish(ctx context.Context, msg *message.Message, cause error) error {
	topic := message.SubscribeTopicFromCtx(ctx)
	if topic == s.poison {
		return fmt.Errorf("watermilltx: the message is already in the poison topic: %w", cause)
	}
	letter := msg.Copy()
	letter.SetContext(ctx)
	letter.Metadata.Set(middleware.ReasonForPoisonedKey, consume.Reason(cause))
	letter.Metadata.Set(middleware.PoisonedTopicKey, topic)
	letter.Metadata.Set(middleware.PoisonedHandlerKey, message.HandlerNameFromCtx(ctx))
	letter.Metadata.Set(middleware.PoisonedSubscriberKey, message.SubscriberNameFromCtx(ctx))
	if err := s.publisher.Publish(s.poison, letter); err != nil {
		return errors.Join(cause, fmt.Errorf("watermilltx: publish to the poison topic %q: %w", s.poison, err))
	}
	return nil
}

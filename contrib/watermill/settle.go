package watermilltx

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/internal/consume/hosted"
	"github.com/txidem/txidem-go/txidem"
)

// Config configures [SettleWith].
type Config struct {
	// Backoff sets the wait before a failed message is nacked. It grows while the message returns to this process. Keep Max
	// below the broker's ack deadline. If both fields are zero, the wait stays between 0.5 and 1 s.
	Backoff txidem.Backoff

	// Health reports an error while a handler is paused. It does not know whether the router runs. Default none.
	Health *txidem.Health

	// Observer receives each handler's pauses, retries and dead letters. Default none.
	Observer txidem.ConsumerObserver

	// Logger receives the same events. Default slog.Default().
	Logger *slog.Logger
}

// Settle returns a middleware that applies the consumer policy to each handler. Add it to the router before all others, so
// that it sees what they return. Without a router, wrap each handler in a middleware of its own.
//
//   - After a permanent error the message is published to the topic poison, with the metadata of [middleware.PoisonQueue],
//     and acked. A message from that topic is nacked instead.
//   - After a system failure, or during a bad release, the message is held and the handler is called again.
//   - After any other error or a panic, the middleware waits and returns the error, and the router nacks the message.
//     Without the wait, most brokers would redeliver in a busy loop.
//
// Holding and waiting end with the message's context. Meanwhile many subscribers deliver no further messages.
func Settle(publisher message.Publisher, poison string) (message.HandlerMiddleware, error) {
	return SettleWith(publisher, poison, nil)
}

// SettleWith is [Settle] with settings. cfg may be nil. The middleware is safe for concurrent use.
func SettleWith(publisher message.Publisher, poison string, cfg *Config) (message.HandlerMiddleware, error) {
	if publisher == nil {
		return nil, errors.New("watermilltx: Settle needs a publisher for the poison topic, got nil")
	}
	if poison == "" {
		return nil, middleware.ErrInvalidPoisonQueueTopic
	}
	cfg = cmp.Or(cfg, &Config{})
	policy, err := hosted.New[messageKey](consume.Config{
		Package: "watermilltx", Info: txidem.ConsumerInfo{Broker: "watermill"},
		Backoff: cmp.Or(cfg.Backoff, txidem.Backoff{Max: time.Second}),
		Health:  cfg.Health, Observer: cfg.Observer, Logger: cfg.Logger,
	})
	if err != nil {
		return nil, err
	}
	s := &settler{policy: policy, publisher: publisher, poison: poison}
	return func(h message.HandlerFunc) message.HandlerFunc {
		h = middleware.Recoverer(h)
		return func(msg *message.Message) ([]*message.Message, error) { return s.deliver(msg, h) }
	}, nil
}

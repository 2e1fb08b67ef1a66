package natstx

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Handler processes a message, and returns nil to have it acked. txidem.Wrap, WrapPipeline and WrapLease return one for
// jetstream.Msg, and [JSON] adapts one for your own type. The message's Ack, Nak and Term methods return an error, because
// [Consume] settles it.
type Handler func(context.Context, jetstream.Msg) error

// JSON returns a Handler that decodes each body into an M. A body that cannot be decoded is dead-lettered. The headers are
// available through txidem.HeadersFrom and txidem.HeaderReader. JSON panics if handle is nil.
func JSON[M any](handle func(context.Context, M) error) Handler {
	return consume.JSON("natstx", func(msg jetstream.Msg) ([]byte, txidem.Headers, error) {
		return msg.Data(), txidem.Headers(maps.Clone(msg.Headers())), nil
	}, handle)
}

// Consume processes the consumer's messages until ctx ends. It first checks cfg, the consumer and the dead-letter stream or
// table, and returns an error that says what to change.
//
// When ctx ends it stops fetching, waits for running handlers, releases the other messages and returns nil. Killing the
// process instead is safe. It returns an error if the consumer is deleted or changed to unsafe settings, if the server denies
// fetching or acking, or if the connection is closed.
//
// It may be called concurrently for one consumer, in any number of processes. It panics if handle is nil.
func Consume(
	ctx context.Context, js jetstream.JetStream, consumer jetstream.Consumer, handle Handler, cfg *Config,
) error {
	if handle == nil {
		panic("natstx: Consume needs a handler")
	}
	info := consumer.CachedInfo()
	if info == nil {
		return errors.New("natstx: an ordered consumer does not ack: use a pull consumer with AckExplicitPolicy")
	}
	cfg = cmp.Or(cfg, &Config{})
	policy, err := cfg.policy(info.Stream + " " + info.Name)
	if err != nil {
		return err
	}
	api := newClient(js)
	source := newSource(api, policy, info.Stream, info.Name)
	c := &consumption{
		api: api, policy: policy, handle: handle, source: source,
		dead:       &destination{api: api, policy: policy, subject: cfg.DeadLetter, source: source},
		busy:       make(consume.Busy, policy.Concurrency),
		pullsEnded: make(chan struct{}),
	}
	return policy.Run(ctx, c.check, c.run)
}

// consumption is one call of Consume.
type consumption struct {
	api    *client
	policy *consume.Consumer
	handle Handler
	source *source
	dead   *destination // unused with a DeadLetterStore

	busy         consume.Busy
	lastDelivery atomic.Uint64 // the consumer sequence of a recent message
	pulling      sync.RWMutex  // read-locked during each pull request
	pullsEnded   chan struct{} // closed at shutdown, once no pull request is open
	stoppedAt    time.Time     // the start of the shutdown; set before pullsEnded is closed
}

func (c *consumption) check(ctx context.Context) error {
	if err := c.source.open(ctx); err != nil {
		return err
	}
	if c.policy.DeadLetterStore != nil {
		c.openStore(ctx)
		return nil
	}
	return c.dead.open(ctx)
}

// run fetches until ctx ends or the source fails.
func (c *consumption) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var fetchers sync.WaitGroup
	for range c.fetchers() {
		fetchers.Go(func() { c.fetch(ctx) })
	}
	err := c.source.watch(ctx)
	stop()
	c.endPulls()
	fetchers.Wait()
	c.policy.Wait()
	if err := c.api.flush(); err != nil {
		warn(ctx, c.policy, "last acks not confirmed; their messages may be redelivered", err)
	}
	return err
}

func warn(ctx context.Context, policy *consume.Consumer, text string, err error) {
	policy.Log(ctx, slog.LevelWarn, text, slog.Any("error", err))
}

package rabbitmqtx

import (
	"context"
	"errors"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
)

// session is one worker's channel. Its subscription has a prefetch count of one, so a crash spends the delivery count of as
// few messages as possible, and a single-active-consumer queue stays in order.
type session struct {
	*consumer
	conn    *connection
	channel *amqp.Channel
	frame   frameSize
	held    sync.WaitGroup // messages that wait in this process

	stopping <-chan struct{}         // closed at shutdown
	broken   <-chan struct{}         // closed when the channel is unusable
	fail     context.CancelCauseFunc // closes broken

	mu            sync.Mutex // a channel takes one request at a time
	subscriptions map[*subscription]bool
}

var errCancelled = errors.New("the broker cancelled the subscription; the queue may have been deleted")

// runSession processes messages until ctx ends or the channel breaks.
func (c *consumer) runSession(ctx context.Context) error {
	conn, err := c.consuming.await(ctx)
	if err != nil {
		return err
	}
	var channel *amqp.Channel
	err = abandonable(ctx, func() (err error) {
		if channel, err = conn.Channel(); err != nil {
			return err
		}
		return channel.Qos(1, 0, false)
	})
	if err != nil {
		return err
	}
	s := &session{
		consumer: c, conn: conn, channel: channel, frame: frameSize(conn.Config.FrameSize), stopping: ctx.Done(),
		subscriptions: map[*subscription]bool{},
	}
	defer func() { c.warn(ctx, "channel not closed cleanly", request(context.WithoutCancel(ctx), channel.Close)) }()
	return s.run(ctx)
}

func (s *session) run(ctx context.Context) error {
	usable, fail := context.WithCancelCause(context.WithoutCancel(ctx))
	defer fail(nil)
	s.broken, s.fail = usable.Done(), fail
	go s.watch(s.channel.NotifyClose(make(chan *amqp.Error, 1)), s.channel.NotifyCancel(make(chan string, 2)))
	defer context.AfterFunc(ctx, func() { s.unsubscribe(usable, nil) })()

	holding, lose := context.WithCancelCause(ctx)
	context.AfterFunc(usable, func() { lose(consume.ErrLost) })
	if sub := s.subscribe(ctx); sub != nil {
		s.policy.Fetched(ctx, nil)
		s.receive(holding, sub)
	}
	<-holding.Done()
	s.held.Wait()
	if ctx.Err() != nil {
		s.warn(ctx, "channel broke during shutdown", context.Cause(usable))
	}
	return context.Cause(usable)
}

// watch fails the session when the channel closes or the broker cancels the subscription.
func (s *session) watch(closed <-chan *amqp.Error, cancelled <-chan string) {
	for range cancelled { // until the channel closes
		s.fail(errCancelled)
	}
	s.fail(closeReason(closed, amqp.ErrClosed))
}

// receive processes messages until the subscription ends, including one that was on its way at shutdown.
func (s *session) receive(ctx context.Context, sub *subscription) {
	for d := s.next(sub); d != nil; d = s.next(sub) {
		d.process(ctx)
		if d.blocksFetching(ctx) {
			sub = s.fetchPast(ctx, d, sub)
		}
	}
}

// send makes a request, also during shutdown, and fails the session on an error.
func (s *session) send(ctx context.Context, f func() error) bool {
	if isClosed(s.broken) {
		return false
	}
	err := request(context.WithoutCancel(ctx), f)
	if err != nil {
		s.fail(err)
	}
	return err == nil
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

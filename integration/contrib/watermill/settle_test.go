package watermill

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	watermilltx "github.com/txidem/txidem-go/contrib/watermill"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// least is the shortest wait of txidem.Settle.
const least = 500 * time.Millisecond

func succeed(context.Context, *message.Message) error { return nil }

// failOnce returns what fails the first time.
func failOnce(fail func() error) then {
	var calls atomic.Int32
	return func(context.Context, *message.Message) error {
		if calls.Add(1) == 1 {
			return fail()
		}
		return nil
	}
}

// Copies charge once.
func TestCopies(t *testing.T) {
	t.Parallel()
	s := open(t, succeed, nil)
	for _, id := range []string{"a", "a", "b", "a"} {
		s.publish(id)
	}
	for range 4 {
		s.next()
	}
	s.requireCharges(2)
}

// Whatever makes a delivery fail, the next one waits: for a copy in flight, too, and behind a middleware that leaves an
// ended context behind.
func TestWait(t *testing.T) {
	t.Parallel()
	timeout := middleware.Timeout(await.Limit)
	for name, c := range map[string]struct {
		fail   func() error
		behind []message.HandlerMiddleware
	}{
		"error":   {func() error { return errors.New("not today") }, nil},
		"panic":   {func() error { panic("not today") }, nil},
		"timeout": {func() error { return errors.New("not today") }, []message.HandlerMiddleware{timeout}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, failOnce(c.fail), nil, c.behind...)
			s.publish("a")
			first := s.next()
			require.GreaterOrEqual(t, s.next().Sub(first), least)
			s.requireCharges(1)
			require.Empty(t, s.deliveries)
		})
	}
}

func TestInFlight(t *testing.T) {
	t.Parallel()
	s := open(t, succeed, nil)
	failed := errors.New("the first copy fails")
	_, err := s.guard.Process(t.Context(), "a", func(context.Context, pgx.Tx) error {
		s.publish("a")
		first := s.next()
		require.GreaterOrEqual(t, s.next().Sub(first), least)
		return failed
	})
	require.ErrorIs(t, err, failed)
	s.requireCharges(1)
}

// What no redelivery helps goes to the poison topic, and is not delivered again.
func TestPark(t *testing.T) {
	t.Parallel()
	s := open(t, func(context.Context, *message.Message) error {
		return txidem.Permanent(errors.New("the account is closed"))
	}, nil)
	parked, err := s.channel.Subscribe(t.Context(), poison)
	require.NoError(t, err)
	s.publish("a")
	msg := <-parked
	require.Equal(t, "a", msg.UUID)
	require.Equal(t, "the account is closed", msg.Metadata.Get(middleware.ReasonForPoisonedKey))
	require.True(t, msg.Ack())
	s.publish("b")
	require.Equal(t, "b", (<-parked).UUID)
	require.Len(t, s.deliveries, 2)
	s.requireCharges(0)
}

// outage is a publisher that fails the first time.
type outage struct {
	message.Publisher
	then   chan string
	failed atomic.Bool
}

func (o *outage) Publish(_ string, messages ...*message.Message) error {
	if o.failed.CompareAndSwap(false, true) {
		return errors.New("the broker is away")
	}
	o.then <- messages[0].UUID
	return nil
}

// A message that cannot be parked is not lost, and makes no busy loop.
func TestPoisonTopicAway(t *testing.T) {
	t.Parallel()
	away := &outage{then: make(chan string, 1)}
	s := open(t, func(context.Context, *message.Message) error { return txidem.Permanent(errors.New("no")) }, away)
	s.publish("a")
	first := s.next()
	require.GreaterOrEqual(t, s.next().Sub(first), least)
	require.Equal(t, "a", <-away.then)
}

// What cannot even be processed from the poison topic does not go round in circles there.
func TestPoisonTopicIsConsumed(t *testing.T) {
	t.Parallel()
	refuse := func(*message.Message) error { return txidem.Permanent(errors.New("no")) }
	s := open(t, succeed, nil)
	s.route(poison, refuse, s.channel)
	require.NoError(t, s.channel.Publish(poison, message.NewMessage("a", nil)))
	first := s.next()
	require.GreaterOrEqual(t, s.next().Sub(first), least)
}

// An ack of the handler's own would come before COMMIT.
func TestHandlersDoNotAck(t *testing.T) {
	t.Parallel()
	fail := failOnce(func() error { return errors.New("not committed") })
	s := open(t, func(ctx context.Context, msg *message.Message) error {
		msg.Ack()
		return fail(ctx, msg)
	}, nil)
	s.publish("a")
	s.requireCharges(1)
}

func TestSettleRefuses(t *testing.T) {
	t.Parallel()
	_, err := watermilltx.Settle(nil, poison)
	require.ErrorContains(t, err, "needs a publisher")
	_, err = watermilltx.Settle(&outage{}, "")
	require.ErrorIs(t, err, middleware.ErrInvalidPoisonQueueTopic)
}

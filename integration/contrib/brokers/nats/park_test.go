package test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func refuse(context.Context, jetstream.Msg) error {
	return txidem.Permanent(errors.New("no such account"))
}

// What no redelivery helps is stored with its reason, and not delivered again.
func TestPark(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	msg := nats.NewMsg("charges")
	msg.Data = []byte(`{"cents": "many"}`)
	msg.Header.Set("Tenant", "acme")
	msg.Header.Set(jetstream.MsgIDHeader, "c-1")
	msg.Header.Set(jetstream.ExpectedStreamHeader, "CHARGES") // with which the other stream would refuse it
	q.publishMsg(msg)
	q.consume(natstx.JSON(func(context.Context, struct{ Cents int }) error { return nil }), natstx.Config{})
	q.settled()

	letters := q.letters()
	require.Len(t, letters, 1)
	letter := letters[0]
	require.Equal(t, "dead.charges", letter.Subject)
	require.Equal(t, msg.Data, letter.Data)
	require.Contains(t, letter.Header.Get(natstx.HeaderError), "read the body as JSON")
	for name, value := range map[string]string{
		"Tenant": "acme", natstx.HeaderMsgID: "c-1", natstx.HeaderSubject: "charges",
		natstx.HeaderStream: "CHARGES", natstx.HeaderConsumer: "ledger", natstx.HeaderSequence: "1",
	} {
		require.Equal(t, value, letter.Header.Get(name), name)
	}
	require.Equal(t, 1, q.deliveries())
}

// A message that has no room for the reason, or not for all of it, is stored all the same.
func TestParkWithoutRoom(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	longest := strings.Repeat("x", 1<<20) // which the server allows
	q.publish(longest)
	q.publish("{}")
	q.consume(func(context.Context, jetstream.Msg) error { return txidem.Permanent(errors.New(longest)) }, natstx.Config{})
	q.settled()
	letters := q.letters()
	require.Len(t, letters, 2)
	require.Equal(t, longest, string(letters[0].Data))
	require.Empty(t, letters[0].Header.Get(natstx.HeaderError))
	require.Contains(t, longest, letters[1].Header.Get(natstx.HeaderError))
	require.NotEmpty(t, letters[1].Header.Get(natstx.HeaderError))
}

// A message that goes on to fail, by panics too, is parked after its last delivery but one.
func TestGiveUp(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]natstx.Handler{
		"error":  func(context.Context, jetstream.Msg) error { return errors.New("still broken") },
		"panic":  func(context.Context, jetstream.Msg) error { panic("still broken") },
		"goexit": func(context.Context, jetstream.Msg) error { runtime.Goexit(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, jetstream.ConsumerConfig{MaxDeliver: 3})
			q.publish("{}")
			q.work(q.js, fail)
			q.settled()
			letters := q.letters()
			require.Len(t, letters, 1)
			require.NotEmpty(t, letters[0].Header.Get(natstx.HeaderError))
			require.Equal(t, 2, q.deliveries())
		})
	}
}

// A message whose worker ends each time is parked without another call: the server alone would drop it.
func TestGiveUpOnWhatEndsWorkers(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{AckWait: ackWait})
	q.publish("{}")
	for range 2 {
		_, err := q.consumer.Next() // and never an answer
		require.NoError(t, err)
	}
	var called atomic.Bool
	q.consume(func(context.Context, jetstream.Msg) error {
		called.Store(true)
		return nil
	}, natstx.Config{GiveUpAfter: 2})
	q.settled()
	require.Len(t, q.letters(), 1)
	require.False(t, called.Load())
}

// unconfirmed is a JetStream that takes longer than AckWait for its first publication, and then loses the confirmation.
type unconfirmed struct {
	jetstream.JetStream
	block func()
	lost  atomic.Bool
}

func (u *unconfirmed) PublishMsg(
	ctx context.Context, msg *nats.Msg, opts ...jetstream.PublishOpt,
) (*jetstream.PubAck, error) {
	ack, err := u.JetStream.PublishMsg(ctx, msg, opts...)
	if u.lost.CompareAndSwap(false, true) {
		u.block()
		return nil, errors.New("the connection is lost")
	}
	return ack, err
}

// A dead letter whose confirmation got lost is stored again, in the same delivery, and kept once.
func TestDeadLetterTwice(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{AckWait: ackWait})
	q.publish("{}")
	lossy := &unconfirmed{JetStream: q.js, block: q.outlastAckWait}
	q.js = lossy
	q.consume(refuse, natstx.Config{})
	q.settled()
	require.True(t, lossy.lost.Load())
	require.Len(t, q.letters(), 1)
	require.Equal(t, 1, q.deliveries())
}

// While dead letters cannot be stored the message is kept, in one delivery: MaxDeliver does not drop it meanwhile.
func TestDeadLetterStreamIsAway(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{AckWait: ackWait, MaxDeliver: 2})
	w := q.work(q.js, refuse)
	q.awaitPull()
	require.NoError(t, q.js.DeleteStream(t.Context(), "DEAD"))
	q.publish("{}")
	await.Until(t, "two attempts", func() bool { return strings.Count(w.logged(), "dead letter not stored") >= 2 })
	q.outlastAckWait()
	q.createStream("DEAD", "dead.>")
	q.settled()
	require.Len(t, q.letters(), 1)
	require.Equal(t, 1, q.deliveries())
}

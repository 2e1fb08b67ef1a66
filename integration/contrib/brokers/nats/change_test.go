package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

// block starts a worker whose handler holds the body "old" until release is called, and then calls next.
func (q *queue) block(next natstx.Handler) (w *worker, release func()) {
	q.t.Helper()
	running := make(chan struct{}, 1)
	blocked, release := context.WithCancel(q.t.Context())
	q.publish("old")
	w = q.work(q.js, func(ctx context.Context, msg jetstream.Msg) error {
		if string(msg.Data()) != "old" {
			return nil
		}
		running <- struct{}{}
		<-blocked.Done()
		return next(ctx, msg)
	})
	await.Receive(q.t, "the handler", running)
	return w, release
}

// An ack names only a sequence number, which belongs to another message in a re-created stream.
func TestStreamRecreated(t *testing.T) {
	t.Parallel()
	for letters, handle := range []natstx.Handler{accept, refuse} {
		t.Run(fmt.Sprint(letters, " dead letters"), func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, jetstream.ConsumerConfig{})
			w, release := q.block(handle)
			q.replaceSource(jetstream.StreamConfig{})
			q.publish("new")
			// Another worker receives the new message, fails, and is in its second attempt.
			msg, err := q.consumer.Next()
			require.NoError(t, err)
			require.NoError(t, msg.NakWithDelay(300*time.Millisecond))
			msg, err = q.consumer.Next()
			require.NoError(t, err)

			release()
			await.Until(t, "the old message's outcome", func() bool {
				return q.info().NumAckPending == 0 || strings.Contains(w.logged(), "since the message was delivered")
			})
			require.Equal(t, 1, q.info().NumAckPending, "the old message's ack removed the new message")
			require.NoError(t, msg.Nak())
			q.settled()
			require.Len(t, q.letters(), letters)
		})
	}
}

func TestConsumerRecreatedWithoutAcks(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	w, release := q.block(accept)
	require.NoError(t, q.js.DeleteConsumer(t.Context(), "CHARGES", "ledger"))
	q.setConsumer(jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy})
	release()
	require.ErrorContains(t, w.result(), "AckPolicy AckNone")
}

func TestConsumerUpdatedToHeadersOnly(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	w := q.work(q.js, refuse)
	q.awaitPull()
	q.setConsumer(jetstream.ConsumerConfig{HeadersOnly: true})
	q.publish("{}")
	require.ErrorContains(t, w.result(), "HeadersOnly")
	require.Empty(t, q.letters())
	require.Zero(t, q.info().AckFloor.Stream)
}

func TestDeadLetterStreamRecreated(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	w, release := q.block(refuse)
	q.replaceDead(jetstream.StreamConfig{Retention: jetstream.InterestPolicy})
	release()
	w.awaitLog("InterestPolicy")
	_, err := q.js.CreateConsumer(t.Context(), "DEAD", jetstream.ConsumerConfig{Durable: "reader"})
	require.NoError(t, err)
	q.settled()
	require.Len(t, q.letters(), 1)
}

// Pull requests to a dead server only time out, so the adapter has to report the lost connection itself.
func TestServerRestart(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, jetstream.ConsumerConfig{})
	q.js = q.connect(nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond))
	var health txidem.Health
	q.start(q.js, q.consumer, accept, natstx.Config{Health: &health})
	q.awaitPull()
	q.server.Kill()
	await.Until(t, "an unhealthy consumer", func() bool { return errors.Is(health.Err(), nats.ErrDisconnected) })
	q.server.Restart()
	q.publish("{}")
	q.settled()
	require.NoError(t, health.Err())
}

func TestShutdownWithoutServer(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t, jetstream.ConsumerConfig{})
	q.js = q.connect(nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond))
	w, release := q.block(refuse)
	q.server.Kill()
	release()
	require.NoError(t, w.stop())
	require.Contains(t, w.logged(), "dead letter not stored")
	q.server.Restart()
	require.Zero(t, q.info().AckFloor.Stream)
}

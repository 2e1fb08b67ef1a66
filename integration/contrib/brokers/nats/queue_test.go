package test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/natsserver"
)

// ackWait is short, and long enough for a busy machine to say in time that a message is at work.
const ackWait = time.Second

// queue is a stream with a consumer, and another stream for dead letters, on a server of this test's own.
type queue struct {
	t         *testing.T
	js        jetstream.JetStream
	consumer  jetstream.Consumer
	published uint64
}

// newQueue makes a queue whose consumer has these settings. AckPolicy is explicit in any case.
func newQueue(t *testing.T, settings jetstream.ConsumerConfig) *queue {
	t.Helper()
	conn, err := nats.Connect(natsserver.Start(t).URL())
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	require.NoError(t, err)
	q := &queue{t: t, js: js}
	q.createStream("CHARGES", "charges")
	q.createStream("DEAD", "dead.>")
	settings.Durable = "ledger"
	settings.AckPolicy = jetstream.AckExplicitPolicy
	q.consumer, err = js.CreateConsumer(t.Context(), "CHARGES", settings)
	require.NoError(t, err)
	return q
}

func (q *queue) createStream(name, subject string) {
	q.t.Helper()
	_, err := q.js.CreateStream(q.t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{subject}})
	require.NoError(q.t, err)
}

func (q *queue) publish(body string) {
	q.t.Helper()
	msg := nats.NewMsg("charges")
	msg.Data = []byte(body)
	q.publishMsg(msg)
}

func (q *queue) publishMsg(msg *nats.Msg) {
	q.t.Helper()
	_, err := q.js.PublishMsg(q.t.Context(), msg)
	require.NoError(q.t, err)
	q.published++
}

// consume runs the adapter until stop is called, which returns what Consume does. cfg may be empty.
func (q *queue) consume(handle natstx.Handler, cfg natstx.Config) (stop func() error) {
	q.t.Helper()
	if cfg.DeadLetter == "" {
		cfg.DeadLetter = "dead.charges"
	}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return background.Run(q.t, func(ctx context.Context) error {
		return natstx.Consume(ctx, q.js, q.consumer, handle, &cfg)
	})
}

func (q *queue) info() *jetstream.ConsumerInfo {
	q.t.Helper()
	consumer, err := q.js.Consumer(q.t.Context(), "CHARGES", "ledger")
	require.NoError(q.t, err)
	return consumer.CachedInfo()
}

// deliveries returns how many deliveries the server has made.
func (q *queue) deliveries() int { return int(q.info().Delivered.Consumer) }

// settled waits until the server has delivered all messages and waits for no answer. Its consumer learns of a message only
// after it was published.
func (q *queue) settled() {
	q.t.Helper()
	await.Until(q.t, "a settled queue", func() bool {
		info := q.info()
		return info.Delivered.Stream == q.published && info.NumPending == 0 && info.NumAckPending == 0
	})
}

// outlastAckWait returns once the server has twice redelivered a message that a separate consumer leaves unacknowledged. By
// then it would also have redelivered any message that the adapter does not keep alive.
func (q *queue) outlastAckWait() {
	q.t.Helper()
	control, err := q.js.CreateConsumer(q.t.Context(), "CHARGES", jetstream.ConsumerConfig{
		AckWait: ackWait, MaxAckPending: 1, InactiveThreshold: await.Limit,
	})
	require.NoError(q.t, err)
	for range 3 {
		_, err := control.Next(jetstream.FetchMaxWait(await.Limit))
		require.NoError(q.t, err)
	}
}

// letters returns the dead letters.
func (q *queue) letters() []*jetstream.RawStreamMsg {
	q.t.Helper()
	stream, err := q.js.Stream(q.t.Context(), "DEAD")
	require.NoError(q.t, err)
	state := stream.CachedInfo().State
	var letters []*jetstream.RawStreamMsg
	for sequence := max(state.FirstSeq, 1); sequence <= state.LastSeq; sequence++ {
		letter, err := stream.GetMsg(q.t.Context(), sequence)
		require.NoError(q.t, err)
		letters = append(letters, letter)
	}
	return letters
}

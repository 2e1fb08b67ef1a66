package test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/natsserver"
)

// ackWait is short, and long enough for a busy machine to say in time that a message is at work.
const ackWait = time.Second

// queue is a stream with a consumer, and another stream for dead letters, on a server of this test's own.
type queue struct {
	t         *testing.T
	server    *natsserver.Server
	js        jetstream.JetStream
	consumer  jetstream.Consumer
	published uint64
}

// newQueue makes a queue whose consumer has these settings.
func newQueue(t *testing.T, settings jetstream.ConsumerConfig, users ...natsserver.User) *queue {
	t.Helper()
	q := &queue{t: t, server: natsserver.Start(t, users...)}
	q.js = q.connect()
	q.createStream("CHARGES", "charges")
	q.createStream("DEAD", "dead.>")
	q.consumer = q.setConsumer(settings)
	return q
}

func (q *queue) connect(options ...nats.Option) jetstream.JetStream {
	q.t.Helper()
	quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	conn, err := nats.Connect(q.server.URL(), append(options, quiet)...)
	require.NoError(q.t, err)
	q.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	require.NoError(q.t, err)
	return js
}

// setConsumer creates or updates the queue's consumer.
func (q *queue) setConsumer(settings jetstream.ConsumerConfig) jetstream.Consumer {
	q.t.Helper()
	settings.Durable = "ledger"
	consumer, err := q.js.CreateOrUpdateConsumer(q.t.Context(), "CHARGES", settings)
	require.NoError(q.t, err)
	return consumer
}

// replaceSource deletes the source stream and creates it again, with a default consumer.
func (q *queue) replaceSource(settings jetstream.StreamConfig) {
	q.t.Helper()
	q.replaceStream("CHARGES", "charges", settings)
	q.setConsumer(jetstream.ConsumerConfig{})
	q.published = 0
}

func (q *queue) replaceDead(settings jetstream.StreamConfig) {
	q.t.Helper()
	q.replaceStream("DEAD", "dead.>", settings)
}

func (q *queue) replaceStream(name, subject string, settings jetstream.StreamConfig) {
	q.t.Helper()
	require.NoError(q.t, q.js.DeleteStream(q.t.Context(), name))
	settings.Name, settings.Subjects = name, []string{subject}
	_, err := q.js.CreateStream(q.t.Context(), settings)
	require.NoError(q.t, err)
}

func (q *queue) createStream(name, subject string) {
	q.t.Helper()
	_, err := q.js.CreateStream(q.t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{subject}})
	require.NoError(q.t, err)
}

func (q *queue) publish(body string) {
	q.t.Helper()
	q.publishWith(body, nil)
}

func (q *queue) publishWith(body string, header nats.Header) {
	q.t.Helper()
	q.publishMsg(&nats.Msg{Subject: "charges", Data: []byte(body), Header: header})
}

func (q *queue) publishMsg(msg *nats.Msg) {
	q.t.Helper()
	ack, err := q.js.PublishMsg(q.t.Context(), msg)
	require.NoError(q.t, err)
	require.False(q.t, ack.Duplicate, "the source stream dropped the message")
	q.published++
}

// consume runs the adapter until stop is called, which returns what Consume does. cfg may be empty.
func (q *queue) consume(handle natstx.Handler, cfg natstx.Config) (stop func() error) {
	q.t.Helper()
	return q.start(q.js, q.consumer, handle, cfg).stop
}

// awaitPull waits until the adapter has passed its checks and is idle.
func (q *queue) awaitPull() {
	q.t.Helper()
	await.Until(q.t, "a pull request", func() bool { return q.info().NumWaiting > 0 })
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
	q.awaitHeld(0)
}

// awaitHeld waits until all messages are delivered and n of them are unacknowledged.
func (q *queue) awaitHeld(n int) {
	q.t.Helper()
	await.Until(q.t, fmt.Sprintf("a drained queue with %d unacknowledged messages", n), func() bool {
		info := q.info()
		return info.Delivered.Stream == q.published && info.NumPending == 0 && info.NumAckPending == n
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

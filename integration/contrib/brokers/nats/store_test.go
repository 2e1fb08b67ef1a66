package test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// view is what a handler can read from a message, without the counters of its delivery.
type view struct {
	subject, body string
	header        nats.Header
	meta          jetstream.MsgMetadata
}

func viewOf(t *testing.T, msg jetstream.Msg) view {
	t.Helper()
	meta, err := msg.Metadata()
	assert.NoError(t, err)
	v := view{subject: msg.Subject(), body: string(msg.Data()), meta: *meta}
	v.meta.NumDelivered, v.meta.NumPending, v.meta.Sequence.Consumer = 0, 0, 0
	for name, values := range msg.Headers() {
		if v.header == nil {
			v.header = nats.Header{}
		}
		v.header[name] = append([]string(nil), values...)
	}
	return v
}

// The stored format is permanent. The user may neither see nor publish to a dead-letter stream.
func TestStoreRoundTrip(t *testing.T) {
	t.Parallel()
	box := letterbox.New(t)
	q, js := restricted(t, "dead.", "$JS.API.STREAM.NAMES", "$JS.API.STREAM.INFO.DEAD", "$JS.API.CONSUMER.LIST")
	q.publishWith("\x00\xff", nats.Header{jetstream.MsgIDHeader: {"c-1"}, "tag": {"b", "", "a"}, "Raw": {"\xff\x00é"}})
	seen := make(chan view, 3)
	w := q.start(js, q.consumer, func(ctx context.Context, msg jetstream.Msg) error {
		seen <- viewOf(t, msg)
		for _, err := range []error{msg.Ack(), msg.DoubleAck(ctx), msg.Nak(), msg.NakWithDelay(1), msg.Term(), msg.TermWithReason("")} {
			assert.ErrorContains(t, err, "must not acknowledge")
		}
		assert.NoError(t, msg.InProgress())
		msg.Data()[0]++
		msg.Headers()["tag"][0] = "modified"
		return refuse(ctx, msg)
	}, natstx.Config{DeadLetterStore: box.Store})

	first, l := await.Receive(t, "the message", seen), box.Await(1)[0]
	timestamp := first.meta.Timestamp.UTC().Format(time.RFC3339Nano)
	require.Equal(t, "nats:CHARGES/ledger", l.Source)
	require.Equal(t, "1@"+timestamp, l.Ref)
	require.Equal(t, "\x00\xff", string(l.Body))
	require.Equal(t, []string{"Nats-Msg-Id=c-1", "Raw=\xff\x00é", "tag=b", "tag=", "tag=a"}, letterbox.Lines(l.Headers))
	require.Equal(t, []string{"subject=charges", "stream=CHARGES", "consumer=ledger", "sequence=1", "timestamp=" + timestamp},
		letterbox.Lines(l.Properties))
	for range 2 {
		box.MarkAll()
		require.Equal(t, first, await.Receive(t, "the retry", seen))
		box.Await(1)
	}
	q.settled()
	require.Equal(t, 1, q.deliveries())
	require.NotContains(t, w.logged(), "level=WARN")
}

func TestStoreRetryOfCommittedMessage(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	handle, effects := letterbox.FailAfterCommit(box, func(msg jetstream.Msg) string {
		m := viewOf(t, msg).meta
		return fmt.Sprint(msg.Subject(), m.Domain, m.Stream, m.Consumer, m.Sequence.Stream, m.Timestamp)
	})
	q.publish("")
	q.consume(handle, natstx.Config{DeadLetterStore: box.Store})
	box.Await(1)
	box.MarkAll()
	box.Await(0)
	require.EqualValues(t, 1, effects.Load())
}

// A dead letter from a stream that was sent back keeps its original id in the store.
func TestStoreAfterDeadLetterStream(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	q.publishWith("bad", withID("c-1"))
	stop := q.consume(refuse, natstx.Config{})
	q.settled()
	require.NoError(t, stop())
	q.sendBack(1)
	q.consume(refuse, natstx.Config{DeadLetterStore: box.Store})
	require.Equal(t, "c-1", string(box.Await(1)[0].Headers.Get(jetstream.MsgIDHeader)))
}

func TestStoreRedeliveryAfterPut(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{AckWait: ackWait})
	q.publishWith("bad", nats.Header{"a": {"1"}, "b": {"2"}, "c": {"3"}, "d": {"4"}})
	js := q.connect()
	crashing := q.start(js, q.consumer, refuse, natstx.Config{DeadLetterStore: box.Store, Observer: letterbox.AfterPut(js.Conn().Close)})
	require.ErrorIs(t, crashing.result(), nats.ErrConnectionClosed)
	q.consume(refuse, natstx.Config{DeadLetterStore: box.Store})
	q.settled()
	require.GreaterOrEqual(t, q.deliveries(), 2)
	box.Await(1)
}

// Each stream gives an equal message sequence number 1. It is as large as MaxMsgSize allows.
func TestStoreReusedSequence(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	body := strings.Repeat("x", 1024)
	for range 2 {
		q.replaceSource(jetstream.StreamConfig{MaxMsgSize: 1024})
		q.publish(body)
		stop := q.consume(refuse, natstx.Config{DeadLetterStore: box.Store})
		q.settled()
		require.NoError(t, stop())
	}
	letters := box.Await(2)
	require.NotEqual(t, letters[0].Ref, letters[1].Ref)
	require.Equal(t, body, string(letters[1].Body))
}

func TestStoreSharedByTwoConsumers(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	generated, err := q.js.CreateConsumer(t.Context(), "CHARGES", jetstream.ConsumerConfig{InactiveThreshold: await.Limit})
	require.NoError(t, err)
	q.publish("bad")
	var calls [2]atomic.Int32
	var workers []*worker
	for i, consumer := range []jetstream.Consumer{q.consumer, generated} {
		workers = append(workers, q.start(q.js, consumer, func(ctx context.Context, msg jetstream.Msg) error {
			assert.Equal(t, consumer.CachedInfo().Name, viewOf(t, msg).meta.Consumer)
			calls[i].Add(1)
			return refuse(ctx, msg)
		}, natstx.Config{DeadLetterStore: box.Store}))
	}
	letters := box.Await(2)
	require.NotEqual(t, letters[0].Source, letters[1].Source)
	box.MarkAll()
	box.Await(2)
	require.Equal(t, []int32{2, 2}, []int32{calls[0].Load(), calls[1].Load()})
	require.NotContains(t, workers[0].logged(), "not durable")
	require.Contains(t, workers[1].logged(), "not durable")
}

func TestStoreSourceHasAPIPrefix(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	js, err := jetstream.NewWithAPIPrefix(q.js.Conn(), "$JS.API")
	require.NoError(t, err)
	q.publish("bad")
	q.start(js, q.consumer, refuse, natstx.Config{DeadLetterStore: box.Store})
	require.Equal(t, "nats:$JS.API/CHARGES/ledger", box.Await(1)[0].Source)
}

func TestStoreIncompleteLetters(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	for want, properties := range map[string]string{
		`"subject" is missing`:   "",
		`"timestamp" is missing`: "subject=charges stream=CHARGES consumer=ledger sequence=1",
		`"sequence": `:           "subject=charges stream=CHARGES consumer=ledger sequence=-1 timestamp=2026-01-01T00:00:00Z",
		`"timestamp": `:          "subject=charges stream=CHARGES consumer=ledger sequence=1 timestamp=today",
	} {
		l := deadletter.Letter{Source: "nats:CHARGES/ledger", Ref: want}
		for property := range strings.FieldsSeq(properties) {
			name, value, _ := strings.Cut(property, "=")
			l.Properties = append(l.Properties, deadletter.Field{Name: name, Value: []byte(value)})
		}
		require.NoError(t, box.Put(t.Context(), l))
	}
	q.consume(accept, natstx.Config{DeadLetterStore: box.Store})
	box.MarkAll()
	for _, l := range box.Await(4) {
		require.Contains(t, l.Error, l.Ref)
	}
}

func TestStoreConfigErrors(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, jetstream.ConsumerConfig{})
	both := &natstx.Config{DeadLetter: "dead.charges", DeadLetterStore: box.Store}
	require.ErrorContains(t, natstx.Consume(t.Context(), q.js, q.consumer, refuse, both), "remove one of them")
	require.ErrorContains(t, natstx.Consume(t.Context(), q.js, q.consumer, refuse, nil), "or set DeadLetterStore")
}

package test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func withID(id string) nats.Header { return nats.Header{jetstream.MsgIDHeader: {id}} }

func nextID(t *testing.T, seen <-chan nats.Header) string {
	t.Helper()
	return await.Receive(t, "a delivery", seen).Get(jetstream.MsgIDHeader)
}

// sendBack waits for the nth dead letter and publishes it to the source unchanged.
func (q *queue) sendBack(n int) {
	q.t.Helper()
	q.settled()
	letters := q.letters()
	require.Len(q.t, letters, n)
	q.publishWith(string(letters[n-1].Data), letters[n-1].Header)
}

// All trips fall within the duplicate windows of both streams.
func TestRoundTrips(t *testing.T) {
	t.Parallel()
	const overhead = len("NATS/1.0\r\nNats-Msg-Id: c-1\r\n\r\n")
	for name, c := range map[string]struct {
		header         nats.Header
		size           int
		limit          int32
		withoutSubject bool
	}{
		"id":    {header: withID("c-1")},
		"no id": {},
		"server headers": {header: nats.Header{
			"Nats-Expected-Stream": {"CHARGES"}, "Nats-Rollup": {"sub"}, "nats-tenant": {"a", "b"},
		}},
		"near MaxMsgSize": {header: withID("c-1"), size: 900, limit: 1024},
		"at MaxMsgSize":   {header: withID("c-1"), size: 1024 - overhead, limit: 1024, withoutSubject: true},
		"at max_payload":  {header: withID("c-1"), size: 1<<20 - overhead, withoutSubject: true},
		"large headers":   {header: nats.Header{jetstream.MsgIDHeader: {"c-1"}, "Baggage": {strings.Repeat("x", 65400)}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, jetstream.ConsumerConfig{})
			q.replaceSource(jetstream.StreamConfig{MaxMsgSize: c.limit, AllowRollup: true})
			q.replaceDead(jetstream.StreamConfig{MaxMsgSize: c.limit, AllowRollup: true})
			body := strings.Repeat("x", c.size)
			q.publishWith(body, c.header)
			handle, seen := recording(refuse)
			q.work(q.js, handle)
			for trip := 1; trip <= 4; trip++ {
				header := await.Receive(t, "a delivery", seen)
				maps.DeleteFunc(header, func(name string, _ []string) bool { return strings.HasPrefix(name, "Txidem-") })
				require.True(t, maps.EqualFunc(c.header, header, slices.Equal), "delivery %d has headers %.80v", trip, header)
				q.sendBack(trip)
			}
			for _, letter := range q.letters() {
				require.Equal(t, body, string(letter.Data))
				require.Equal(t, c.withoutSubject, letter.Header.Get(natstx.HeaderSubject) != "charges")
			}
		})
	}
}

// oldLetter returns the headers that release e42e5d7 stored for a message of the source stream.
func (q *queue) oldLetter(sequence uint64) nats.Header {
	q.t.Helper()
	stream, err := q.js.Stream(q.t.Context(), "CHARGES")
	require.NoError(q.t, err)
	msg, err := stream.GetMsg(q.t.Context(), sequence)
	require.NoError(q.t, err)
	header := nats.Header{
		"Nats-Msg-Id":  {fmt.Sprintf("txidem CHARGES ledger %d %d", sequence, msg.Time.UnixNano())},
		"Txidem-Error": {"no such account"}, "Txidem-Subject": {"charges"}, "Txidem-Stream": {"CHARGES"},
		"Txidem-Sequence": {strconv.FormatUint(sequence, 10)}, "Txidem-Consumer": {"ledger"},
	}
	if id := msg.Header.Get("Nats-Msg-Id"); id != "" {
		header.Set("Txidem-Msg-Id", id)
	}
	return header
}

// From the second trip on, the old release overwrote the original id, which then exists only in the source stream.
func TestLettersOfOldRelease(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	handle, seen := recording(accept)
	w := q.work(q.js, handle)
	for _, header := range []nats.Header{nil, withID("c-1")} {
		want := header.Get(jetstream.MsgIDHeader)
		for range 4 {
			q.publishWith("{}", header)
			require.Equal(t, want, nextID(t, seen))
			header = q.oldLetter(q.published)
		}
	}

	letter := q.oldLetter(q.published)
	stream, err := q.js.Stream(t.Context(), "CHARGES")
	require.NoError(t, err)
	require.NoError(t, stream.Purge(t.Context()))
	q.publishWith("{}", letter)
	require.Equal(t, letter.Get(natstx.HeaderMsgID), nextID(t, seen))
	w.awaitLog("original Nats-Msg-Id")
}

func TestEditedLetters(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	handle, seen := recording(refuse)
	q.work(q.js, handle)
	q.publishWith("{}", withID("c-1"))
	q.settled()
	<-seen
	header := q.letters()[0].Header

	header.Del(jetstream.MsgIDHeader)
	q.publishWith("{}", header)
	require.Equal(t, "c-1", nextID(t, seen), "sent back by a tool that strips Nats- headers")

	header.Set(natstx.HeaderSubject, "orders")
	q.publishWith("{}", header)
	require.Empty(t, nextID(t, seen), "another message, to which an upstream handler copied the headers")
	q.sendBack(3)
	require.Empty(t, nextID(t, seen))

	header.Set(jetstream.MsgIDHeader, "c-2")
	q.publishWith("{}", header)
	require.Equal(t, "c-2", nextID(t, seen), "a publisher's id takes precedence")
	q.sendBack(5)
	require.Equal(t, "c-2", nextID(t, seen))
}

func TestConsumeDeadLetterStream(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	q.createStream("BURIED", "buried")
	q.publishWith("{}", withID("c-1"))
	q.work(q.js, refuse)
	q.settled()
	for name, want := range map[string]string{"ledger": "c-1", "archive": q.letters()[0].Header.Get(jetstream.MsgIDHeader)} {
		consumer, err := q.js.CreateConsumer(t.Context(), "DEAD", jetstream.ConsumerConfig{Durable: name})
		require.NoError(t, err)
		handle, seen := recording(accept)
		q.start(q.js, consumer, handle, natstx.Config{DeadLetter: "buried"})
		require.Equal(t, want, nextID(t, seen), name)
	}
}

// One id fails in two consumers, in a re-created consumer, and as a different message in a re-created stream.
func TestDuplicateWindowKeepsEveryFailure(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	fail := func(name string, letters int) {
		consumer, err := q.js.CreateConsumer(t.Context(), "CHARGES", jetstream.ConsumerConfig{Durable: name})
		require.NoError(t, err)
		ctx, end := context.WithCancel(t.Context())
		cfg := &natstx.Config{DeadLetter: "dead.charges", Logger: slog.New(slog.DiscardHandler)}
		require.NoError(t, natstx.Consume(ctx, lastRequest{q.js, end}, consumer, refuse, cfg))
		require.Len(t, q.letters(), letters)
		require.NoError(t, q.js.DeleteConsumer(t.Context(), "CHARGES", name))
	}
	q.publishWith("first", withID("c-1"))
	fail("audit", 1)
	fail("mail", 2)
	fail("mail", 3)
	q.replaceSource(jetstream.StreamConfig{})
	q.publishWith("second", withID("c-1"))
	fail("mail", 4)
}

func TestHandlerModifiesMessage(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	q.publishWith("body", nats.Header{"Tenant": {"acme"}})
	var calls atomic.Int32
	q.work(q.js, func(ctx context.Context, msg jetstream.Msg) error {
		assert.Equal(t, "body acme", string(msg.Data())+" "+msg.Headers().Get("Tenant"))
		copy(msg.Data(), "XXXX")
		msg.Headers()["Tenant"][0] = "other"
		if calls.Add(1) == 1 {
			return &txidem.InFlightError{Wait: time.Millisecond}
		}
		return refuse(ctx, msg)
	})
	q.settled()
	letter := q.letters()[0]
	require.Equal(t, "body acme", string(letter.Data)+" "+letter.Header.Get("Tenant"))
}

// The protocol allows header names that nats.go receives but refuses to send.
func TestHeaderNameFromAnotherClient(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	conn, err := net.Dial("tcp", q.js.Conn().ConnectedAddr())
	require.NoError(t, err)
	defer conn.Close()
	const header = "NATS/1.0\r\nacme/tenant: a:b\r\n\r\n"
	_, err = fmt.Fprintf(conn, "CONNECT {\"headers\":true}\r\nHPUB charges %d %d\r\n%s{}\r\n", len(header), len(header)+2, header)
	require.NoError(t, err)
	q.published++
	handle, seen := recording(refuse)
	q.work(q.js, handle)
	for trip := 1; trip <= 3; trip++ {
		require.Equal(t, []string{"a:b"}, await.Receive(t, "a delivery", seen)["acme/tenant"])
		q.sendBack(trip)
	}
}

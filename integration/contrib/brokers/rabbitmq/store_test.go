package test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// oddMessage has every property but the user id, and every type of header.
func oddMessage() amqp.Publishing {
	return amqp.Publishing{
		ContentType: "application/octet-stream", ContentEncoding: "identity", DeliveryMode: amqp.Transient, Priority: 3,
		CorrelationId: "c\xff", ReplyTo: "replies", Expiration: "600000", MessageId: "m-1", Timestamp: time.Unix(1_800_000_000_000, 0),
		Type: "charge", AppId: "shop", Body: []byte("\x00\xff"),
		Headers: amqp.Table{
			"array": []any{}, "bool": true, "bytes": []byte{0, 255}, "decimal": amqp.Decimal{Value: -125, Scale: 2}, "empty": "",
			"f32": float32(0.1), "f64": math.SmallestNonzeroFloat64, "i16": int16(-16), "i32": int32(-32), "i64": int64(math.MinInt64),
			"i8": int8(-8), "string": "int32:\xff\n", "time": time.Unix(1, 0), "u16": uint16(16), "u32": uint32(32), "u8": uint8(8),
			"void": nil, "z": amqp.Table{"list": []any{int32(7), []byte{}, nil, amqp.Table{}}, "name": "é", "\xff": "\"\\\x00"},
		},
	}
}

func withoutDelivery(msg amqp.Delivery) amqp.Delivery {
	msg.ConsumerTag, msg.DeliveryTag, msg.Redelivered = "", 0, false
	delete(msg.Headers, "x-delivery-count") // RabbitMQ 3.10 also sets it in the first delivery
	return msg
}

// The stored format is permanent, and the same after the message has passed through a delay queue.
func TestStoreRoundTrip(t *testing.T) {
	t.Parallel()
	for _, attempts := range []int{1, 3} {
		t.Run(fmt.Sprint(attempts), func(t *testing.T) {
			t.Parallel()
			box, q := letterbox.New(t), newQueue(t, shared.Server(t))
			_, err := q.channel.QueueDelete(q.dead(), false, false, false)
			require.NoError(t, err)
			key := q.publishRouted(oddMessage())
			handle, calls := script(errNotYet)
			q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store, GiveUpAfter: attempts})

			l := box.Await(1)[0]
			require.Equal(t, "rabbitmq:"+q.name, l.Source)
			requireOddLetter(t, l, key)
			first := <-calls
			for range attempts - 1 {
				<-calls
			}
			box.MarkAll()
			again := await.Receive(t, "the retry", calls)
			require.Error(t, again.Ack(false))
			require.Equal(t, withoutDelivery(first), withoutDelivery(again))
		})
	}
}

func requireOddLetter(t *testing.T, l deadletter.Letter, key string) {
	t.Helper()
	require.Equal(t, "\x00\xff", string(l.Body))
	require.Equal(t, []string{
		"array=[]", "bool=true", "bytes=\x00\xff", "decimal=-125e-2", "empty=", "f32=0.1", "f64=5e-324", "i16=-16", "i32=-32",
		"i64=-9223372036854775808", "i8=-8", "string=int32:\xff\n", "time=1", "u16=16", "u32=32", "u8=8", "void=",
		`z={"\\xff":"string:\\\"\\\\\\x00","list":["int32:7","bytes:","void:",{}],"name":"string:é"}`,
	}, letterbox.Lines(l.Headers))
	require.Equal(t, []string{
		"exchange=amq.topic", "routing-key=" + key, "content-type=application/octet-stream", "content-encoding=identity",
		"delivery-mode=1", "priority=3", "correlation-id=c\xff", "reply-to=replies", "expiration=600000", "message-id=m-1",
		"timestamp=1800000000000", "type=charge", "app-id=shop",
		"type.array=array", "type.bool=bool", "type.bytes=bytes", "type.decimal=decimal", "type.f32=float32", "type.f64=float64",
		"type.i16=int16", "type.i32=int32", "type.i64=int64", "type.i8=int8", "type.time=timestamp", "type.u16=uint16",
		"type.u32=uint32", "type.u8=uint8", "type.void=void", "type.z=table",
	}, letterbox.Lines(l.Properties))
}

// The broker validates the user-id property, but not the headers that mark a republished message.
func TestStoreUserID(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, shared.Server(t))
	q.publishTo("", q.name, amqp.Publishing{UserId: "guest"})
	q.publishTo("", q.name, amqp.Publishing{Headers: amqp.Table{
		rabbitmqtx.HeaderUserID: "admin", rabbitmqtx.HeaderQueue: q.name, rabbitmqtx.HeaderRoutingKey: q.name,
	}})
	handle, calls := script(errRefused)
	q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store})
	require.Equal(t, "guest", string(box.Await(2)[0].Properties.Get("user-id")))
	box.MarkAll()
	var users []string
	for range 4 {
		users = append(users, await.Receive(t, "an attempt", calls).UserId)
	}
	require.ElementsMatch(t, []string{"guest", "", "guest", ""}, users)
}

func TestStoreRetryOfCommittedMessage(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, shared.Server(t))
	handle, effects := letterbox.FailAfterCommit(box, func(msg amqp.Delivery) string {
		return fmt.Sprintf("%s %s %s %s %#v", msg.Exchange, msg.RoutingKey, msg.MessageId, msg.Timestamp, msg.Headers["z"])
	})
	q.publishRouted(oddMessage())
	q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store})
	box.Await(1)
	box.MarkAll()
	box.Await(0)
	require.EqualValues(t, 1, effects.Load())
}

// A quorum queue's redelivery passes through a delay queue, and a classic queue's does not.
func TestStoreRedeliveryAfterPut(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*queue){"quorum": func(*queue) {}, "classic": (*queue).classic} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			box, q := letterbox.New(t), newQueue(t, shared.Server(t))
			prepare(q)
			q.publishRouted(oddMessage())
			var consuming atomic.Pointer[amqp.Connection]
			q.dial = func() (*amqp.Connection, error) {
				conn, err := q.server.Dial()
				consuming.CompareAndSwap(nil, conn)
				return conn, err
			}
			var puts atomic.Int32
			handle := txidem.Wrap(box.Guard, func(msg amqp.Delivery) string { return msg.MessageId },
				func(context.Context, pgx.Tx, amqp.Delivery) error { return errRefused })
			stop := q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store, Observer: letterbox.AfterPut(func() {
				_ = consuming.Load().Close() // fails the second time
				puts.Add(1)
			})})
			await.Until(t, "the second Put", func() bool { return puts.Load() == 2 })
			require.NoError(t, stop())
			require.Equal(t, "m-1", box.Await(1)[0].Ref)
			q.empty()
		})
	}
}

// Equal messages without an id become separate letters.
func TestStoreWithoutWritePermission(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, shared.Server(t))
	require.NoError(t, q.check())
	q.restrict()
	q.permit(permissions{write: nothing})
	q.publish("same")
	q.publish("same")
	handle, _ := script(errNotYet, errNotYet, errNotYet, errNotYet, nil, nil)
	stop := q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store, GiveUpAfter: 2})
	box.Await(2)
	box.MarkAll()
	box.Await(0)
	require.NoError(t, stop())
	require.Contains(t, q.log.String(), "ACCESS_REFUSED")
	q.empty()
}

// A redelivered message that is too large to republish is dead-lettered outside the policy's attempts.
func TestStoreHeadersNearFrameSize(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, shared.Server(t))
	big := strings.Repeat("x", 130_950)
	q.publishTo("", q.name, amqp.Publishing{Headers: amqp.Table{"big": big}})
	q.lose()
	handle, calls := script(nil)
	stop := q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store})
	require.Contains(t, box.Await(1)[0].Error, "too large to republish")
	box.MarkAll()
	require.Equal(t, amqp.Table{"big": big}, await.Receive(t, "the retry", calls).Headers)
	require.NoError(t, stop())
	q.empty()
}

// The name of one queue looks like the virtual host and name of the other.
func TestStoreSourceHasVirtualHost(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	box, q := letterbox.New(t), newQueue(t, shared.Server(t))
	vhost := q.name
	q.server.Control("add_vhost", vhost)
	q.server.Control("set_permissions", "-p", vhost, "guest", ".*", ".*", ".*")
	for _, at := range []struct{ path, queue string }{{"", vhost + "/charges"}, {"/" + vhost, "charges"}} {
		other := &queue{t: t, name: at.queue, dial: func() (*amqp.Connection, error) { return amqp.Dial(q.server.URL() + at.path) }}
		conn, err := other.dial()
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		other.channel, err = conn.Channel()
		require.NoError(t, err)
		require.NoError(t, other.channel.Confirm(false))
		other.declare(other.name)
		other.publish("{}")
		handle, _ := script(errRefused)
		other.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store})
	}
	letters := box.Await(2)
	require.ElementsMatch(t, []string{"rabbitmq:" + vhost + "%2Fcharges", "rabbitmq:" + vhost + "/charges"},
		[]string{letters[0].Source, letters[1].Source})
}

func TestStoreMalformedLetters(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, shared.Server(t))
	const route = "exchange= routing-key=charges "
	cases := map[string]struct{ properties, header string }{
		`"exchange" is missing`: {},
		`"priority": `:          {properties: route + "priority=256"},
		`unknown type "int128"`: {route + "type.h=int128", "1"},
		"expected newline":      {route + "type.h=int32", "1 2"},
		"end of JSON":           {route + "type.h=table", "{"},
		"not of the form":       {route + "type.h=array", "[1]"},
		"invalid syntax":        {route + "type.h=array", `["string:\\"]`},
	}
	for want, c := range cases {
		l := deadletter.Letter{Source: "rabbitmq:" + q.name, Ref: want, Headers: deadletter.Fields{{Name: "h", Value: []byte(c.header)}}}
		for property := range strings.FieldsSeq(c.properties) {
			name, value, _ := strings.Cut(property, "=")
			l.Properties = append(l.Properties, deadletter.Field{Name: name, Value: []byte(value)})
		}
		require.NoError(t, box.Put(t.Context(), l))
	}
	handle, calls := script(errRefused)
	q.consume(handle, rabbitmqtx.Config{DeadLetterStore: box.Store})
	box.MarkAll()
	for _, l := range box.Await(len(cases)) {
		require.Contains(t, l.Error, l.Ref)
	}
	require.Empty(t, calls)
}

func TestStoreConfigErrors(t *testing.T) {
	t.Parallel()
	box, server := letterbox.New(t), shared.Server(t)
	handle, _ := script(nil)
	both := &rabbitmqtx.Config{DeadLetter: "charges.dead", DeadLetterStore: box.Store}
	require.ErrorContains(t, rabbitmqtx.Consume(t.Context(), server.Dial, "charges", handle, both), "remove one of them")
	require.ErrorContains(t, rabbitmqtx.Consume(t.Context(), server.Dial, "charges", handle, nil), "or set DeadLetterStore")
}

package test

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// lastLetter returns the names and values of the newest dead letter, in order.
func (q *queue) lastLetter() []any {
	q.t.Helper()
	return q.do("XREVRANGE", "charges:dead", "+", "-", "COUNT", 1).([]any)[0].([]any)[1].([]any)
}

// Field order and repeated names survive, a handler's changes do not, and the adapter's fields do not accumulate.
func TestDeadLetterRoundTrips(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.consume(func(ctx context.Context, msg redis.XMessage) error {
		msg.Values["data"] = "modified"
		return refuse(ctx, msg)
	}, redistx.Config{})
	original := []any{"tag", "b", "tag", "a", "data", "\x00\xff", "", ""}
	fields := original
	for range 3 {
		id := q.do(append([]any{"XADD", "charges", "*"}, fields...)...)
		q.settled()
		fields = q.lastLetter()
		require.Equal(t, slices.Concat(original, []any{
			redistx.FieldError, "no such account", redistx.FieldStream, "charges", redistx.FieldID, id, redistx.FieldGroup, "ledger",
		}), fields)
	}
}

// The README's command redelivers the original entry, with its id and a fresh delivery count.
func TestRedriveByClaim(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	id := q.publish("{}")
	handle, calls := counted(refuse)
	q.consume(handle, redistx.Config{GiveUpAfter: 1})
	q.settled()
	q.do("XCLAIM", "charges", "ledger", "txidem", 0, id, "FORCE", "TIME", 1, "RETRYCOUNT", 0, "JUSTID")
	q.settled()
	require.EqualValues(t, 2, calls.Load())
	require.Equal(t, id, q.letters()[1].Values[redistx.FieldID])
}

// Lua cannot pass this many arguments to a command.
func TestDeadLetterWithThousandsOfFields(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	var fields []any
	for i := range 5000 {
		fields = append(fields, strconv.Itoa(i), "value")
	}
	q.do(append([]any{"XADD", "charges", "*"}, fields...)...)
	q.consume(refuse, redistx.Config{})
	q.settled()
	require.Len(t, q.letters(), 1)
	require.Equal(t, fields, q.lastLetter()[:len(fields)])
}

func TestQueueDrainsWhileDeadLettersAreRejected(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ reject, accept []any }{
		"out of memory": {[]any{"CONFIG", "SET", "maxmemory", 1}, []any{"CONFIG", "SET", "maxmemory", 0}},
		"no permission": {[]any{"ACL", "SETUSER", "default", "-xadd"}, []any{"ACL", "SETUSER", "default", "+xadd"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const poison = 1200
			q := newQueue(t, "--appendfsync", "no")
			q.fill(poison, "poison")
			q.fill(50, "{}")
			q.do(c.reject...)
			handle, healthy := counted(succeed)
			q.consume(func(ctx context.Context, msg redis.XMessage) error {
				if msg.Values["data"] == "poison" {
					return refuse(ctx, msg)
				}
				return handle(ctx, msg)
			}, redistx.Config{Concurrency: 8})
			await.Until(t, "the healthy entries", func() bool { return healthy.Load() >= 50 })
			require.Empty(t, q.letters())
			q.do(c.accept...)
			q.settled()
			require.Len(t, q.letters(), poison)
		})
	}
}

func TestExpiringDeadLetterStream(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	q.do("XADD", "charges:dead", "*", "data", "{}")
	q.do("EXPIRE", "charges:dead", 3600)
	require.ErrorContains(t, start(t, q.client, config(redistx.Config{})), "PERSIST")
}

// A second attempt could ack as a duplicate what the first has rejected.
func TestRejectionSurvivesARestart(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	unstored := &logCounter{text: "dead letter not stored"}
	stop := q.restricted("-xadd").consume(refuse, redistx.Config{Logger: unstored.logger()})
	unstored.await(t, 1)
	require.NoError(t, stop())
	q.consume(succeed, redistx.Config{})
	q.settled()
	require.Len(t, q.letters(), 1)
}

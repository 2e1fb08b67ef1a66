package test

import (
	"context"
	"errors"
	"maps"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const source = "redis:charges/ledger"

// The format is stored in users' databases, so it cannot change. Repeated names survive, and a handler's changes do not.
func TestLetterRoundTrip(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	seen := make(chan redis.XMessage, 3)
	id := q.do("XADD", "charges", "*", "tag", "b", "\xff\x00", "\x00\xff", "tag", "a", "", "")
	q.consume(func(ctx context.Context, msg redis.XMessage) error {
		original := msg
		original.Values = maps.Clone(msg.Values)
		seen <- original
		clear(msg.Values)
		return refuse(ctx, msg)
	}, redistx.Config{DeadLetterStore: s.Store})
	q.settled()
	s.RetryAll()
	s.RetryAll()

	l := s.Only()
	require.Equal(t, []any{source, id}, []any{l.Source, l.Ref})
	require.Equal(t, letterbox.Fields("", "", "tag", "b", "tag", "a", "\xff\x00", "\x00\xff"), l.Headers)
	require.True(t, l.Key == nil && l.Body == nil && l.Properties == nil)
	require.Len(t, seen, 3)
	first := <-seen
	require.Equal(t, []redis.XMessage{first, first}, []redis.XMessage{<-seen, <-seen})
	require.EqualValues(t, 1, q.do("DBSIZE"))
}

func TestLargeLetter(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t, "--appendfsync", "no"), letterbox.New(t)
	data := strings.Repeat("x", 16<<20)
	command := []any{"XADD", "charges", "*", "data", data}
	for i := range 10_000 {
		command = append(command, strconv.Itoa(i), "value")
	}
	q.do(command...)
	q.consume(refuse, redistx.Config{DeadLetterStore: s.Store, MinIdle: 30 * minIdle})
	s.Await(1)
	l := s.Only()
	require.Len(t, l.Headers, 10_001)
	require.Len(t, l.Headers.Get("data"), len(data))
}

func TestRetryOfCommittedEffectIsADuplicate(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	var effects, calls atomic.Int32
	entryID := func(msg redis.XMessage) string { return msg.ID }
	handle := txidem.Wrap(s.Guard, entryID, func(context.Context, pgx.Tx, redis.XMessage) error { effects.Add(1); return nil })
	q.publish("{}")
	q.consume(func(ctx context.Context, msg redis.XMessage) error {
		if err := handle(ctx, msg); err != nil || calls.Add(1) > 1 {
			return err
		}
		return refuse(ctx, msg)
	}, redistx.Config{DeadLetterStore: s.Store})
	q.settled()
	s.RetryAll()
	require.Empty(t, s.Letters())
	require.Equal(t, []int32{2, 1}, []int32{calls.Load(), effects.Load()})
}

// The second delivery is a takeover, during which the entry is trimmed: its letter comes from memory.
func TestOneLetterPerEntry(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	command := []any{"XADD", "charges", "1-0"}
	for i := range 20 {
		command = append(command, i, "value")
	}
	q.do(command...)
	var calls atomic.Int32
	stop := q.consume(func(ctx context.Context, msg redis.XMessage) error {
		if calls.Add(1) == 2 {
			assert.NoError(t, q.client.XTrimMaxLen(ctx, "charges", 0).Err())
		}
		return refuse(ctx, msg)
	}, redistx.Config{DeadLetterStore: s.Store})
	q.settled()
	q.do("XCLAIM", "charges", "ledger", "dead", 0, "1-0", "FORCE", "TIME", 1, "JUSTID")
	q.settled()
	require.NoError(t, stop())
	require.EqualValues(t, 2, calls.Load())
	require.Len(t, s.Letters(), 1)
}

// The old entry's letter has its own fields, and its ack leaves the new entry alone.
func TestLettersOfAReusedID(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	q.do("XADD", "charges", "1-0", "data", "old")
	q.consume(func(ctx context.Context, msg redis.XMessage) error {
		if msg.Values["data"] == "old" {
			assert.NoError(t, q.client.Eval(ctx, `redis.call('DEL', KEYS[1])
				redis.call('XGROUP', 'CREATE', KEYS[1], 'ledger', 0, 'MKSTREAM')
				redis.call('XADD', KEYS[1], '1-0', 'data', 'new')
				return redis.call('XCLAIM', KEYS[1], 'ledger', 'dead', 0, '1-0', 'FORCE', 'TIME', 1, 'JUSTID')`, []string{"charges"}).Err())
		}
		return refuse(ctx, msg)
	}, redistx.Config{DeadLetterStore: s.Store})
	s.Await(2)
	letters := s.Letters()
	require.Equal(t, letterbox.Fields("data", "old", "data", "new"), append(letters[0].Headers, letters[1].Headers...))
}

func TestLetterWithoutFields(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	require.NoError(t, s.Put(t.Context(), deadletter.Letter{Source: source, Ref: "1-0", Body: []byte("{}")}))
	handle, calls := counted(succeed)
	q.consume(handle, redistx.Config{DeadLetterStore: s.Store})
	s.RetryAll()
	require.Contains(t, s.Only().Error, "the letter has no fields")
	require.Zero(t, calls.Load())
}

// Each handler gets back the letter of its own stream and group, whatever their names.
func TestSourcesAreDistinct(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	sources := map[string][2]string{
		`redis:"a/b"/c`:           {"a/b", "c"},
		`redis:a/"b/c"`:           {"a", "b/c"},
		`redis:a/c`:               {"a", "c"},
		`redis:"\xff\x00"/"\n"`:   {"\xff\x00", "\n"},
		`redis:"\"a/b\""/c`:       {`"a/b"`, "c"},
		`redis:{zählung}:eu/c d%`: {"{zählung}:eu", "c d%"},
	}
	for _, names := range sources {
		q.do("XGROUP", "CREATE", names[0], names[1], 0, "MKSTREAM")
	}
	for _, stream := range q.client.Keys(t.Context(), "*").Val() {
		q.do("XADD", stream, "*", "data", "{}")
	}
	for want, names := range sources {
		cfg := config(redistx.Config{DeadLetterStore: s.Store})
		cfg.Stream, cfg.Group = names[0], names[1]
		background.Run(t, func(ctx context.Context) error {
			return redistx.Consume(ctx, q.client, func(context.Context, redis.XMessage) error {
				return txidem.Permanent(errors.New(want))
			}, cfg)
		})
	}
	s.Await(len(sources))
	s.RetryAll()
	for _, l := range s.Letters() {
		require.Equal(t, l.Error, l.Source)
		require.Equal(t, 2, l.Attempts)
	}
}

package test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// The worker holds the only copy of a failed entry that was deleted, so it stores a dead letter before it stops.
func TestDeletedEntrySurvivesShutdown(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string][]any{"trimmed": {"XTRIM", "charges", "MAXLEN", 0}, "stream deleted": {"DEL", "charges"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			q.publish("the only copy")
			handle, calls := counted(func(context.Context, redis.XMessage) error { return errors.New("not yet") })
			stop := q.consume(handle, redistx.Config{})
			await.Until(t, "a failure", func() bool { return calls.Load() > 0 })
			q.do(remove...)
			if err := stop(); err != nil {
				require.ErrorContains(t, err, "NOGROUP")
			}
			letters := q.letters()
			require.Len(t, letters, 1)
			require.Equal(t, "the only copy", letters[0].Values["data"])
			require.Contains(t, letters[0].Values[redistx.FieldError], "trimmed")
		})
	}
}

// With this MinIdle there is only one takeover pass.
func TestTakeoverBehindTrimmedEntries(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.fill(101, "{}")
	q.abandonAll()
	q.do("XTRIM", "charges", "MAXLEN", 1)
	lost := &logCounter{text: "message lost"}
	handle, calls := counted(succeed)
	q.consume(handle, redistx.Config{MinIdle: time.Hour, Logger: lost.logger()})
	q.settled()
	require.EqualValues(t, 1, calls.Load())
	require.EqualValues(t, 100, lost.count.Load())
}

// abandonAll delivers every entry to a worker that died long ago.
func (q *queue) abandonAll() {
	q.t.Helper()
	q.do("EVAL", `for _, entry in ipairs(redis.call('XRANGE', KEYS[1], '-', '+')) do
		redis.call('XCLAIM', KEYS[1], 'ledger', 'dead', 0, entry[1], 'FORCE', 'TIME', 1, 'RETRYCOUNT', 1, 'JUSTID')
	end return redis.call('XGROUP', 'SETID', KEYS[1], 'ledger', '$')`, 1, "charges")
}

// A producer that numbers its entries reuses ids in a re-created stream. Settling the old entry must not ack the new one.
func TestRecreatedStreamReusesAnID(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		handle  redistx.Handler
		letters int
	}{"ack": {succeed, 0}, "dead letter": {refuse, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			q.do("XADD", "charges", "1-0", "data", "old")
			recreated, done := context.WithCancel(t.Context())
			defer done()
			handle, calls := counted(func(ctx context.Context, msg redis.XMessage) error {
				if msg.Values["data"] == "new" {
					return nil
				}
				<-recreated.Done()
				return c.handle(ctx, msg)
			})
			q.consume(handle, redistx.Config{})
			await.Until(t, "a running handler", func() bool { return calls.Load() == 1 })
			q.do("DEL", "charges")
			q.createGroup()
			q.do("XADD", "charges", "1-0", "data", "new")
			q.takeAway()
			done()
			q.settled()
			require.EqualValues(t, 2, calls.Load(), "the new entry was skipped")
			require.Len(t, q.letters(), c.letters)
			for _, letter := range q.letters() {
				require.Equal(t, "old", letter.Values["data"])
			}
		})
	}
}

package test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

// minIdle is short, and long enough for a busy machine to say in time that a message is at work.
const minIdle = time.Second

// queue is a stream with a consumer group, and another stream for dead letters, on a server of this test's own.
type queue struct {
	t      *testing.T
	server *redisserver.Server
	client *redis.Client
}

func newQueue(t *testing.T, args ...string) *queue {
	t.Helper()
	server := redisserver.Start(t, args...)
	q := &queue{t: t, server: server, client: server.Client()}
	q.createGroup()
	return q
}

func (q *queue) createGroup() {
	q.t.Helper()
	require.NoError(q.t, q.client.XGroupCreateMkStream(q.t.Context(), "charges", "ledger", "0").Err())
}

// publish adds an entry with the field data, and returns its id.
func (q *queue) publish(data string) string {
	q.t.Helper()
	id, err := q.client.XAdd(q.t.Context(), &redis.XAddArgs{Stream: "charges", Values: []string{"data", data}}).Result()
	require.NoError(q.t, err)
	return id
}

// config has the defaults of these tests for what cfg leaves open.
func config(cfg redistx.Config) *redistx.Config {
	cfg.Stream, cfg.Group = "charges", "ledger"
	if cfg.DeadLetterStore == nil {
		cfg.DeadLetter = "charges:dead"
	}
	if cfg.MinIdle == 0 {
		cfg.MinIdle = minIdle
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &cfg
}

// consume runs the adapter until stop is called, which returns what Consume does. cfg may be empty.
func (q *queue) consume(handle redistx.Handler, cfg redistx.Config) (stop func() error) {
	q.t.Helper()
	return background.Run(q.t, func(ctx context.Context) error {
		return redistx.Consume(ctx, q.client, handle, config(cfg))
	})
}

// counted is handle, with a count of its calls.
func counted(handle redistx.Handler) (redistx.Handler, *atomic.Int32) {
	var calls atomic.Int32
	return func(ctx context.Context, msg redis.XMessage) error {
		calls.Add(1)
		return handle(ctx, msg)
	}, &calls
}

func (q *queue) group() redis.XInfoGroup {
	q.t.Helper()
	groups, err := q.client.XInfoGroups(q.t.Context(), "charges").Result()
	require.NoError(q.t, err)
	require.Len(q.t, groups, 1)
	return groups[0]
}

// pending returns what the server knows of the first message that is delivered and not acked.
func (q *queue) pending() redis.XPendingExt {
	q.t.Helper()
	pending, err := q.client.XPendingExt(q.t.Context(), &redis.XPendingExtArgs{
		Stream: "charges", Group: "ledger", Start: "-", End: "+", Count: 1,
	}).Result()
	require.NoError(q.t, err)
	require.Len(q.t, pending, 1)
	return pending[0]
}

// takeAway delivers the next message to a worker that dies with it.
func (q *queue) takeAway() {
	q.t.Helper()
	require.NoError(q.t, q.client.XReadGroup(q.t.Context(), &redis.XReadGroupArgs{
		Group: "ledger", Consumer: "dead", Streams: []string{"charges", ">"}, Count: 1,
	}).Err())
}

// settled waits until all messages are delivered, and each is acked.
func (q *queue) settled() {
	q.t.Helper()
	await.Until(q.t, "a settled queue", func() bool {
		last, err := q.client.XInfoStream(q.t.Context(), "charges").Result()
		require.NoError(q.t, err)
		group := q.group()
		return group.Pending == 0 && group.LastDeliveredID == last.LastGeneratedID
	})
}

// letters returns the dead letters.
func (q *queue) letters() []redis.XMessage {
	q.t.Helper()
	letters, err := q.client.XRange(q.t.Context(), "charges:dead", "-", "+").Result()
	require.NoError(q.t, err)
	return letters
}

func succeed(context.Context, redis.XMessage) error { return nil }

// do runs a command that must succeed.
func (q *queue) do(args ...any) any {
	q.t.Helper()
	reply, err := q.client.Do(q.t.Context(), args...).Result()
	require.NoError(q.t, err)
	return reply
}

// fill publishes count entries with the same data.
func (q *queue) fill(count int, data string) {
	q.t.Helper()
	q.do("EVAL", `for _ = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'data', ARGV[2]) end return 0`, 1, "charges", count, data)
}

// restricted returns the queue as a user with the README's permissions, changed by rules.
func (q *queue) restricted(rules string) *queue {
	q.t.Helper()
	documented := q.server.DocumentedRules("../../../../contrib/redisstreams/README.md")
	return &queue{t: q.t, client: q.server.User(documented + " " + rules)}
}

// start consumes until the handler is called, and returns nil then, or the error with which Consume ended earlier.
func start(t *testing.T, client redis.UniversalClient, cfg *redistx.Config) error {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), await.Limit)
	defer stop()
	err := redistx.Consume(ctx, client, func(context.Context, redis.XMessage) error { stop(); return nil }, cfg)
	require.NotErrorIs(t, ctx.Err(), context.DeadlineExceeded, "Consume neither worked nor returned")
	return err
}

package test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

// When ctx ends, what is at work is finished, and what waits for a copy in flight goes to somebody else at once, as the same
// delivery.
func TestDrain(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	atWork, finish := make(chan struct{}), make(chan struct{})
	waiting := make(chan struct{}, 1)
	stop := q.consume(func(ctx context.Context, msg redis.XMessage) error {
		if msg.Values["data"] == "copy" {
			waiting <- struct{}{}
			return &txidem.InFlightError{Wait: time.Hour}
		}
		close(atWork)
		select {
		case <-finish:
		case <-t.Context().Done():
		}
		return ctx.Err()
	}, redistx.Config{Concurrency: 2, MinIdle: time.Hour})
	q.publish("slow")
	copied := q.publish("copy")
	await.Receive(t, "a handler at work", atWork)
	await.Receive(t, "a message that waits", waiting)

	ended := make(chan error, 1)
	go func() { ended <- stop() }()
	await.Until(t, "an idle message", func() bool {
		idle, err := q.client.XPendingExt(t.Context(), &redis.XPendingExtArgs{
			Stream: "charges", Group: "ledger", Idle: time.Hour, Start: "-", End: "+", Count: 2,
		}).Result()
		require.NoError(t, err)
		return len(idle) == 1 && idle[0].ID == copied && idle[0].RetryCount == 0
	})
	close(finish)
	require.NoError(t, await.Receive(t, "the end of Consume", ended))
	q.publish("later")
	require.EqualValues(t, 1, q.group().Pending)
	q.consume(func(context.Context, redis.XMessage) error { return nil }, redistx.Config{MinIdle: time.Hour})
	q.settled()
}

// A message that has failed is not tried at once by the next worker when its own has ended: in a deploy it would be once for
// each.
func TestDrainKeepsSchedule(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	id := q.publish("{}")
	q.takeAway()
	require.NoError(t, q.client.Do(t.Context(), "XCLAIM", "charges", "ledger", "dead", 0, id,
		"IDLE", time.Hour.Milliseconds(), "RETRYCOUNT", 9, "JUSTID").Err())
	failed := make(chan struct{}, 1)
	stop := q.consume(func(context.Context, redis.XMessage) error {
		failed <- struct{}{}
		return errors.New("not yet") // for the tenth time: half a minute at least
	}, redistx.Config{MinIdle: time.Hour})
	await.Receive(t, "a failure", failed)
	require.NoError(t, stop())
	pending := q.pending()
	require.EqualValues(t, 10, pending.RetryCount)
	require.Less(t, pending.Idle, time.Hour)
}

// A handler that hangs is told to end, and its message comes again; even when it does not end.
func TestTimeout(t *testing.T) {
	t.Parallel()
	for name, hang := range map[string]func(context.Context, <-chan struct{}){
		"ends": func(ctx context.Context, _ <-chan struct{}) { <-ctx.Done() },
		"stays": func(_ context.Context, again <-chan struct{}) {
			select {
			case <-again:
			case <-t.Context().Done():
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			q.publish("{}")
			again := make(chan struct{})
			first := make(chan struct{}, 1)
			first <- struct{}{}
			q.consume(func(ctx context.Context, _ redis.XMessage) error {
				select {
				case <-first:
					hang(ctx, again)
					return ctx.Err()
				default:
					close(again)
					return nil
				}
			}, redistx.Config{Timeout: 100 * time.Millisecond, Concurrency: 2})
			await.Receive(t, "a second delivery", again)
			q.settled()
		})
	}
}

// Consume ends when there is nothing left to consume from.
func TestGroupIsGone(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(*queue) error{
		"group":  func(q *queue) error { return q.client.XGroupDestroy(q.t.Context(), "charges", "ledger").Err() },
		"stream": func(q *queue) error { return q.client.Del(q.t.Context(), "charges").Err() },
		"client": func(q *queue) error { return q.client.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			ready := make(chan struct{})
			q.publish("{}")
			ended := make(chan error, 1)
			go func() {
				ended <- redistx.Consume(t.Context(), q.client, func(context.Context, redis.XMessage) error {
					close(ready)
					return nil
				}, config(redistx.Config{Concurrency: 3}))
			}()
			await.Receive(t, "a worker that is ready", ready)
			require.NoError(t, remove(q))
			require.ErrorContains(t, await.Receive(t, "the end of Consume", ended), "group ledger of stream charges")
		})
	}
}

// Shutdown is bounded even if the server stops responding and the client has no timeouts.
func TestShutdownWithAStalledServer(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q := newQueue(t)
	q.publish("{}")
	client := redis.NewClient(&redis.Options{Addr: q.server.Addr(), ReadTimeout: -1})
	t.Cleanup(func() { _ = client.Close() })
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		ended <- redistx.Consume(ctx, client, func(ctx context.Context, msg redis.XMessage) error {
			assert.NoError(t, q.client.Do(ctx, "CLIENT", "PAUSE", time.Hour.Milliseconds(), "WRITE").Err())
			stop()
			return refuse(ctx, msg)
		}, config(redistx.Config{Concurrency: 2}))
	}()
	require.NoError(t, await.Receive(t, "the end of Consume", ended))
	require.EqualValues(t, 1, q.group().Pending)
}

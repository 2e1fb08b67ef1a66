package test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// naive consumes as one does without the adapter: what has not been acked is claimed when it is idle for so long.
func (q *queue) naive(handle redistx.Handler, minIdle time.Duration) {
	q.t.Helper()
	q.takeAway()
	for q.group().Pending > 0 {
		messages, _, err := q.client.XAutoClaim(q.t.Context(), &redis.XAutoClaimArgs{
			Stream: "charges", Group: "ledger", Consumer: "naive", MinIdle: minIdle, Start: "0",
		}).Result()
		require.NoError(q.t, err)
		for _, msg := range messages {
			if handle(q.t.Context(), msg) == nil {
				require.NoError(q.t, q.client.XAck(q.t.Context(), "charges", "ledger", msg.ID).Err())
			}
		}
	}
}

// A failed message is retried after a delay, not in a hot loop.
func TestNoHotLoop(t *testing.T) {
	t.Parallel()
	t.Run("naive", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t)
		q.publish("{}")
		calls := 0
		q.naive(func(context.Context, redis.XMessage) error {
			if calls++; calls <= 100 { // with the adapter's backoff these retries would outlast the test
				return errors.New("not yet")
			}
			return nil
		}, 0)
		require.Greater(t, calls, 100, "a hot loop")
	})
	t.Run("adapter", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t)
		q.publish("{}")
		var handler flaky.Handler[redis.XMessage]
		q.consume(handler.Handle, redistx.Config{})
		q.settled()
		handler.RequireBackoff(t)
	})
}

// A copy that waits for one in flight, whose handler is slower than MinIdle, is no delivery that counts.
func TestCopiesInFlight(t *testing.T) {
	t.Parallel()
	pool := testdb.New(t).Pool(t)
	_, err := pool.Exec(t.Context(), `CREATE TABLE charges (at timestamptz DEFAULT now())`)
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", InFlightWait: 100 * time.Millisecond})
	require.NoError(t, err)
	id := func(msg redis.XMessage) string { return msg.Values["data"].(string) }
	charge, charges := counted(func(context.Context, redis.XMessage) error { return nil })
	var calls *atomic.Int32
	handle, calls := counted(txidem.Wrap(guard, id, func(ctx context.Context, tx pgx.Tx, msg redis.XMessage) error {
		// Five retries, each delayed by at least 500 ms, outlast MinIdle.
		await.Until(t, "both deliveries and five retries of the duplicate", func() bool { return calls.Load() >= 2+5 })
		if _, err := tx.Exec(ctx, `INSERT INTO charges DEFAULT VALUES`); err != nil {
			return err
		}
		return charge(ctx, msg)
	}))
	q := newQueue(t)
	q.publish("c-1")
	q.publish("c-1")
	for range 2 {
		q.consume(handle, redistx.Config{Concurrency: 2, GiveUpAfter: 1})
	}
	q.settled()
	require.Greater(t, calls.Load(), int32(2), "the copy was tried while the first was at work")
	require.EqualValues(t, 1, charges.Load())
	require.Empty(t, q.letters())
}

// The server knows how often a message was delivered, so that it counts when its worker dies.
func TestDeliveriesAreCounted(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	var counts []int64
	q.consume(func(context.Context, redis.XMessage) error {
		counts = append(counts, q.pending().RetryCount)
		return errors.New("not yet")
	}, redistx.Config{GiveUpAfter: 3})
	q.settled()
	require.Equal(t, []int64{1, 2, 3}, counts)
}

// The messages of a worker that died, whatever its name was, are taken over, and counted. One that was trimmed meanwhile is
// reported, and not asked for again.
func TestWorkerDied(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	trimmed := q.publish("trimmed")
	q.publish("{}")
	q.takeAway()
	q.takeAway()
	require.NoError(t, q.client.XDel(t.Context(), "charges", trimmed).Err())
	var log bytes.Buffer
	handle, calls := counted(func(context.Context, redis.XMessage) error { return errors.New("the second delivery") })
	stop := q.consume(handle, redistx.Config{GiveUpAfter: 2, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	q.settled()
	require.NoError(t, stop())
	require.EqualValues(t, 1, calls.Load())
	require.Equal(t, "the second delivery", q.letters()[0].Values[redistx.FieldError])
	require.Contains(t, log.String(), "message lost: the stream was trimmed before it was settled")
	require.Contains(t, log.String(), "id="+trimmed)
}

// A worker that holds a message sends four heartbeats per MinIdle and logs each one that fails. Six failures therefore
// mean an outage longer than MinIdle.
const (
	missedHeartbeat  = "ack deadline not extended"
	outageHeartbeats = 6
)

// A server that was away for longer than MinIdle does not have the messages of live workers taken over.
func TestOutage(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	atWork, finish := make(chan struct{}, 100), make(chan struct{})
	handle, calls := counted(func(context.Context, redis.XMessage) error {
		atWork <- struct{}{}
		select {
		case <-finish:
		case <-t.Context().Done():
		}
		return nil
	})
	missed := &logCounter{text: missedHeartbeat}
	for range 4 {
		q.consume(handle, redistx.Config{Concurrency: 2, MinIdle: 4 * minIdle, Logger: missed.logger()})
	}
	await.Receive(t, "a handler at work", atWork)
	q.server.Kill()
	missed.await(t, outageHeartbeats)
	q.server.Restart()
	q = &queue{t: t, client: q.server.Client()} // the other one goes on to fail for a while
	q.publish("{}")
	await.Receive(t, "a handler at work", atWork) // the workers are back
	close(finish)
	q.settled()
	require.EqualValues(t, 2, calls.Load())
}

// A worker that was busy all through an outage does not take over the messages of others before they are heard of again.
func TestBusyDuringOutage(t *testing.T) {
	t.Parallel()
	const workers = 4
	missed := &logCounter{text: missedHeartbeat}
	q := newQueue(t)
	atWork, finish := make(chan string, 100), make(chan struct{})
	for range workers {
		q.publish("{}")
		q.consume(func(_ context.Context, msg redis.XMessage) error {
			atWork <- msg.ID
			select {
			case <-finish:
			case <-t.Context().Done():
			}
			return nil
		}, redistx.Config{MinIdle: 4 * minIdle, Logger: missed.logger()})
	}
	for range workers {
		await.Receive(t, "a handler at work", atWork)
	}
	q.server.Kill()
	missed.await(t, workers*outageHeartbeats)
	q.server.Restart()
	q = &queue{t: t, client: q.server.Client()} // the other one goes on to fail for a while
	finish <- struct{}{}
	later := q.publish("{}")
	require.Equal(t, later, await.Receive(t, "a handler at work", atWork))
	close(finish)
	q.settled()
}

// A message that is trimmed while it is at work is processed all the same, or parked.
func TestTrimmedAtWork(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	handle, calls := counted(func(ctx context.Context, _ redis.XMessage) error {
		require.NoError(t, q.client.XTrimMaxLen(ctx, "charges", 0).Err())
		return errors.New("trimmed")
	})
	q.consume(handle, redistx.Config{GiveUpAfter: 2})
	await.Until(t, "a dead letter", func() bool { return len(q.letters()) == 1 })
	require.EqualValues(t, 2, calls.Load())
}

// While the system is unavailable a worker does not read the whole stream, and neither the pause nor a shutdown during it
// spends a delivery.
func TestEverythingFails(t *testing.T) {
	t.Parallel()
	const concurrency = 8
	q := newQueue(t, "--appendfsync", "no")
	q.fill(1500, "{}")
	cfg := redistx.Config{Concurrency: concurrency, GiveUpAfter: 1, MinIdle: time.Hour, Backoff: txidem.Backoff{Max: 10 * time.Millisecond}}
	handle, calls := counted(func(context.Context, redis.XMessage) error { return txidem.Unavailable(errors.New("down")) })
	stop := q.consume(handle, cfg)
	await.Until(t, "many attempts", func() bool { return calls.Load() > 200 })
	require.NoError(t, stop())
	require.LessOrEqual(t, q.group().Pending, int64(2*concurrency))
	require.Zero(t, q.pending().RetryCount)
	q.consume(succeed, cfg)
	q.settled()
	require.Empty(t, q.letters())
}

// An operator can discard a failing entry with XACK.
func TestEntryAckedElsewhere(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	dropped := &logCounter{text: "no longer pending"}
	stop := q.consume(func(ctx context.Context, msg redis.XMessage) error {
		return errors.Join(errors.New("not yet"), q.client.XAck(ctx, "charges", "ledger", msg.ID).Err())
	}, redistx.Config{Logger: dropped.logger()})
	dropped.await(t, 1)
	require.NoError(t, stop())
	require.Zero(t, q.group().Pending)
	require.Empty(t, q.letters())
}

package test

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func refuse(context.Context, redis.XMessage) error {
	return txidem.Permanent(errors.New("no such account\nat all"))
}

// What no redelivery helps is moved with its reason, and not delivered again.
func TestPark(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ field, data, reason string }{
		"no JSON":  {"data", "{", `^redistx: .*: unexpected end of JSON input$`},
		"no field": {"body", "{}", `^redistx: the entry has no field "body"$`},
		"refused":  {"data", "{}", "^no such account$"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			id, err := q.client.XAdd(t.Context(), &redis.XAddArgs{
				Stream: "charges", Values: []string{"tenant", "acme\x00\xff", "data", c.data},
			}).Result()
			require.NoError(t, err)
			handle, calls := counted(redistx.JSON(c.field, func(ctx context.Context, _ struct{}) error {
				return refuse(ctx, redis.XMessage{})
			}))
			q.consume(handle, redistx.Config{})
			q.settled()

			letters := q.letters()
			require.Len(t, letters, 1)
			require.Regexp(t, c.reason, letters[0].Values[redistx.FieldError])
			delete(letters[0].Values, redistx.FieldError)
			require.Equal(t, map[string]any{
				"tenant": "acme\x00\xff", "data": c.data,
				redistx.FieldStream: "charges", redistx.FieldGroup: "ledger", redistx.FieldID: id,
			}, letters[0].Values)
			require.EqualValues(t, 1, calls.Load())
		})
	}
}

// A message that goes on to fail, by panics too, is parked after so many deliveries.
func TestGiveUp(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]redistx.Handler{
		"error":  func(context.Context, redis.XMessage) error { return errors.New("still broken") },
		"panic":  func(context.Context, redis.XMessage) error { panic("still broken") },
		"goexit": func(context.Context, redis.XMessage) error { runtime.Goexit(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			q.publish("{}")
			handle, calls := counted(fail)
			q.consume(handle, redistx.Config{GiveUpAfter: 2})
			q.settled()
			letters := q.letters()
			require.Len(t, letters, 1)
			require.NotEmpty(t, letters[0].Values[redistx.FieldError])
			require.EqualValues(t, 2, calls.Load())
		})
	}
}

// A message whose worker ends each time is parked without another call.
func TestGiveUpOnWhatEndsWorkers(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	q.takeAway()
	handle, calls := counted(refuse)
	q.consume(handle, redistx.Config{GiveUpAfter: 1})
	q.settled()
	letters := q.letters()
	require.Len(t, letters, 1)
	require.Contains(t, letters[0].Values[redistx.FieldError], "without an ack")
	require.Zero(t, calls.Load())
}

// unconfirmed loses the first answer to a script that stores a dead letter.
type unconfirmed struct {
	redis.Hook
	lost atomic.Bool
}

func (u *unconfirmed) DialHook(next redis.DialHook) redis.DialHook { return next }

func (u *unconfirmed) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (u *unconfirmed) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		args := cmd.Args()
		if err == nil && slices.Contains(args, any("no such account")) && u.lost.CompareAndSwap(false, true) {
			err = errors.New("the connection is lost")
			cmd.SetErr(err)
		}
		return err
	}
}

// A dead letter whose confirmation got lost is kept once.
func TestDeadLetterTwice(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	lossy := &unconfirmed{}
	q.client.AddHook(lossy)
	q.publish("{}")
	stored := &logCounter{text: "message dead-lettered"}
	q.consume(refuse, redistx.Config{MinIdle: time.Hour, Logger: stored.logger()})
	stored.await(t, 1)
	q.settled()
	require.True(t, lossy.lost.Load())
	require.Len(t, q.letters(), 1)
}

// While dead letters cannot be stored the message is kept: it is not acked beside an XADD that fails.
func TestDeadLetterStreamIsAway(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	ready := make(chan struct{}, 1)
	handle, calls := counted(func(ctx context.Context, msg redis.XMessage) error {
		if msg.Values["data"] == "ready" {
			ready <- struct{}{}
			return nil
		}
		return refuse(ctx, msg)
	})
	unstored := &logCounter{text: "dead letter not stored"}
	q.consume(handle, redistx.Config{GiveUpAfter: 1, Logger: unstored.logger()})
	q.publish("ready")
	await.Receive(t, "a worker that is ready", ready)
	require.NoError(t, q.client.Set(t.Context(), "charges:dead", "no stream", 0).Err())
	q.publish("{}")
	unstored.await(t, 2)
	require.EqualValues(t, 2, calls.Load(), "only the dead letter is retried")
	require.NoError(t, q.client.Del(t.Context(), "charges:dead").Err())
	q.settled()
	letters := q.letters()
	require.Len(t, letters, 1)
	require.Equal(t, "no such account", letters[0].Values[redistx.FieldError])
}

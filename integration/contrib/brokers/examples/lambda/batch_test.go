package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func decline(context.Context) error { return errors.New("declined") }

func TestOnlyFailuresAreReported(t *testing.T) {
	t.Parallel()
	f := newFunction(t, "")
	f.send("tenant", body(1), body(2), body(3), body(4), body(1), body(5))
	f.failOnce(body(2), decline)
	f.failOnce(body(3), func(context.Context) error { panic("declined") })
	f.failOnce(body(4), func(context.Context) error { return txidem.ErrInFlight })
	require.Equal(t, []string{body(2), body(3), body(4)}, f.invoke(await.Limit))
	require.Equal(t, []int{1, 5}, f.booked())
	require.ElementsMatch(t, []int{1, 2, 3, 4, 5}, f.drain(5))
}

func TestFailureBlocksItsFIFOGroup(t *testing.T) {
	t.Parallel()
	f := newFunction(t, ".fifo")
	f.send("a", body(1), body(2), body(3))
	f.send("b", body(10))
	f.failOnce(body(2), decline)
	require.Equal(t, []string{body(2), body(3)}, f.invoke(await.Limit))
	require.Equal(t, []int{1, 10, 2, 3}, f.drain(4))
}

func TestPermanentFailuresAreDeadLettered(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		f := newFunction(t, suffix)
		bad := []string{"{", "null", `{"account":"no id"}`, `{"id":"e-1","detail-type":"Charge","detail":` + body(2) + `}`}
		f.send("a", bad...)
		f.send("a", body(1))
		require.Equal(t, []int{1}, f.drain(1))
		letters := f.receive(f.deadLetters)
		require.Len(t, letters, len(bad))
		for i, letter := range letters {
			require.Equal(t, bad[i], *letter.Body)
			require.Equal(t, attributes, letter.MessageAttributes)
			require.Equal(t, "a", letter.Attributes["MessageGroupId"])
		}
	}
}

func TestUnstoredDeadLetterIsReported(t *testing.T) {
	t.Parallel()
	f := newFunction(t, ".fifo")
	f.deadLetters += "-missing"
	f.send("a", "{", body(1))
	require.Equal(t, []string{"{", body(1)}, f.invoke(await.Limit))
	require.Empty(t, f.booked())
}

func TestSystemFailureEndsTheBatch(t *testing.T) {
	t.Parallel()
	f := newFunction(t, "")
	f.retry, f.outage = f.outage, f.retry // the messages return in time only with the outage's backoff
	_, err := f.pool.Exec(t.Context(), `ALTER TABLE charges RENAME TO hidden`)
	require.NoError(t, err)
	f.send("a", body(1), "{", body(2))
	require.Equal(t, []string{body(1), "{", body(2)}, f.invoke(await.Limit), "even the invalid body is untried")
	_, err = f.pool.Exec(t.Context(), `ALTER TABLE hidden RENAME TO charges`)
	require.NoError(t, err)
	require.ElementsMatch(t, []int{1, 2}, f.drain(2))
}

func TestRespondsBeforeTheTimeout(t *testing.T) {
	t.Parallel()
	f := newFunction(t, "")
	f.send("a", body(1), "{")
	f.failOnce(body(1), func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	require.Equal(t, []string{body(1), "{"}, f.invoke(reserve+time.Second))
}

func TestDefaultTimeoutIsRejected(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	_, err := new(batchHandler).handleBatch(ctx, events.SQSEvent{})
	require.ErrorContains(t, err, "set the function's timeout")
}

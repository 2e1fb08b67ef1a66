package test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// When ctx ends, what is at work is finished, and what waits for a copy in flight goes to somebody else.
func TestDrain(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"VisibilityTimeout": "600"})
	atWork, finish := make(chan struct{}), make(chan struct{})
	waiting := make(chan struct{}, 1)
	stop := q.consume(func(ctx context.Context, msg types.Message) error {
		if *msg.Body == "copy" {
			waiting <- struct{}{}
			return &txidem.InFlightError{Wait: time.Hour}
		}
		close(atWork)
		<-finish
		return ctx.Err()
	}, sqstx.Config{Concurrency: 2})
	q.send("slow", "copy")
	<-atWork
	<-waiting

	ended := make(chan error)
	go func() { ended <- stop() }()
	msg := q.receive(q.url)
	require.Equal(t, "copy", *msg.Body)
	q.delete(q.url, msg)
	q.send("later")
	close(finish)
	require.NoError(t, <-ended)
	require.Equal(t, 1, q.left(q.url), "what came later")
	require.Equal(t, "1", q.receive(q.url).Attributes[receiveCount], "it was left alone")
}

// A handler that hangs is told to end, and its message comes again.
func TestTimeout(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	calls := 0
	q.consume(func(ctx context.Context, _ types.Message) error {
		if calls++; calls > 1 {
			return nil
		}
		<-ctx.Done()
		return ctx.Err()
	}, sqstx.Config{Timeout: 100 * time.Millisecond})
	q.settled()
	require.Equal(t, 2, calls)
}

// One that does not listen keeps its place, but not the message.
func TestHandlerHangs(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	finish := make(chan struct{})
	defer close(finish)
	q.consume(func(context.Context, types.Message) error {
		<-finish
		return errors.New("too late")
	}, sqstx.Config{Timeout: time.Second})
	await.Until(t, "the first delivery", func() bool {
		return q.attributes(q.url)["ApproximateNumberOfMessagesNotVisible"] == "1"
	})
	require.Equal(t, "2", q.receive(q.url).Attributes[receiveCount])
}

// Consume ends when there is nothing left to consume from.
func TestQueueIsGone(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	consuming := make(chan struct{})
	ended := make(chan error)
	go func() {
		ended <- sqstx.Consume(t.Context(), q.client, q.url, func(context.Context, types.Message) error {
			close(consuming)
			return nil
		}, &sqstx.Config{DeadLetter: q.dead, Concurrency: 13, Logger: slog.New(slog.DiscardHandler)})
	}()
	<-consuming
	_, err := q.client.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: &q.url})
	require.NoError(t, err)
	var gone *types.QueueDoesNotExist
	require.ErrorAs(t, <-ended, &gone)
}

package test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

var errDown = txidem.Unavailable(errors.New("down"))

func TestVisibilityTimeoutIsLowered(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"VisibilityTimeout": "600"})
	before(q, func(ctx context.Context, _ *sqs.ReceiveMessageInput) error {
		_, err := q.client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{
			QueueUrl: &q.url, Attributes: attributes{"VisibilityTimeout": "0"},
		})
		return err
	})
	q.send("x")
	var running atomic.Bool
	q.consume(func(context.Context, types.Message) error {
		running.Store(true)
		<-t.Context().Done()
		return nil
	}, sqstx.Config{})
	await.Until(t, "the handler", running.Load)
	require.Equal(t, "1", q.attributes(q.url)["ApproximateNumberOfMessagesNotVisible"], "invisible messages")
}

func TestHeldMessageIsPurged(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("purged")
	q.consume(func(_ context.Context, msg types.Message) error {
		if *msg.Body == "purged" {
			return errDown
		}
		return nil
	}, sqstx.Config{Backoff: quick})
	q.awaitLog("consumer paused")
	_, err := q.client.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: &q.url})
	require.NoError(t, err)
	q.awaitLog("consumer resumed")
	q.send("next")
	q.settled()
}

// The consumer stops extending a delivery that SQS has taken back.
func TestReceiptHandleExpires(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	failOnce[sqs.ChangeMessageVisibilityInput](q, &smithy.GenericAPIError{
		Code: "InvalidParameterValue", Message: "Value x for parameter ReceiptHandle is invalid.",
	})
	q.send("x")
	q.consume(func(_ context.Context, msg types.Message) error {
		if msg.Attributes[receiveCount] == "1" {
			return errDown
		}
		return nil
	}, sqstx.Config{})
	q.settled()
	require.Zero(t, q.left(q.dead))
}

func TestBackoffBeyondTwelveHours(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"VisibilityTimeout": "600"})
	delay := make(chan int32, 2)
	before(q, func(_ context.Context, in *sqs.ChangeMessageVisibilityInput) error {
		delay <- in.VisibilityTimeout
		return nil
	})
	q.send("bad")
	stop := q.consume(failBad, sqstx.Config{Backoff: txidem.Backoff{Initial: 48 * time.Hour}})
	require.InDelta(t, 12*3600, await.Receive(t, "the delay", delay), 300)
	require.NoError(t, stop())
	require.NotContains(t, q.logs.String(), "ChangeMessageVisibility", "SQS rejected the request")
}

// A retry in the process does not wait for the long poll of an empty queue.
func TestIdlePollDoesNotDelayRetry(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	var calls atomic.Int32
	retried := make(chan struct{})
	before(q, func(ctx context.Context, _ *sqs.ReceiveMessageInput) error {
		if calls.Load() == 1 {
			select {
			case <-retried:
			case <-ctx.Done():
				t.Error("the retry waited for the long poll")
			}
		}
		return nil
	})
	q.send("x")
	q.consume(func(context.Context, types.Message) error {
		if calls.Add(1) == 2 {
			close(retried)
			return nil
		}
		return txidem.ErrInFlight
	}, sqstx.Config{})
	q.settled()
}

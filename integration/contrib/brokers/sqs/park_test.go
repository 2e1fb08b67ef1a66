package test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/txidem"
)

func refuse(context.Context, types.Message) error {
	return txidem.Permanent(errors.New("no such account"))
}

// What no redelivery helps is sent on with its reason, after one delivery.
func TestPark(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	_, err := q.client.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: &q.url, MessageBody: aws.String(`{"cents": "many"}`),
		MessageAttributes: map[string]types.MessageAttributeValue{
			"Tenant":             {DataType: aws.String("String"), StringValue: aws.String("acme")},
			"Key":                {DataType: aws.String("Binary"), BinaryValue: []byte{0, 255}},
			sqstx.AttributeError: {DataType: aws.String("String"), StringValue: aws.String("it was parked before")},
		},
	})
	require.NoError(t, err)
	q.consume(sqstx.JSON(func(context.Context, struct{ Cents int }) error { return nil }), sqstx.Config{})
	q.settled()

	letter := q.receive(q.dead)
	require.Equal(t, `{"cents": "many"}`, *letter.Body)
	require.Contains(t, *letter.MessageAttributes[sqstx.AttributeError].StringValue, "read the body as JSON")
	require.Equal(t, q.attributes(q.url)["QueueArn"], *letter.MessageAttributes[sqstx.AttributeQueue].StringValue)
	require.Equal(t, "acme", *letter.MessageAttributes["Tenant"].StringValue)
	require.Equal(t, []byte{0, 255}, letter.MessageAttributes["Key"].BinaryValue)
}

// A message that has no room for the reason is sent on without it.
func TestParkWithoutReason(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	body := strings.Repeat("x", 1<<20) // as long as SQS allows
	q.send(body)
	q.consume(refuse, sqstx.Config{})
	q.settled()
	letter := q.receive(q.dead)
	require.Equal(t, body, *letter.Body)
	require.Empty(t, letter.MessageAttributes)
}

// A message that goes on to fail ends in the queue of the redrive policy, with the reason of its last delivery.
func TestGiveUp(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]sqstx.Handler{
		"error": func(context.Context, types.Message) error { return errors.New("still broken") },
		"panic": func(context.Context, types.Message) error { panic("still broken") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, nil)
			q.redrive(2)
			q.send("x")
			var calls atomic.Int32
			q.consume(func(ctx context.Context, msg types.Message) error {
				calls.Add(1)
				return fail(ctx, msg)
			}, sqstx.Config{})
			q.settled()
			require.Contains(t, *q.receive(q.dead).MessageAttributes[sqstx.AttributeError].StringValue, "still broken")
			require.EqualValues(t, 2, calls.Load())
		})
	}
}

// A message whose worker ends each time is parked without another call.
func TestGiveUpOnWhatEndsWorkers(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	q.receive(q.url) // and never an answer
	var calls atomic.Int32
	q.consume(func(context.Context, types.Message) error {
		calls.Add(1)
		runtime.Goexit()
		return nil
	}, sqstx.Config{GiveUpAfter: 2})
	q.settled()
	require.Contains(t, *q.receive(q.dead).MessageAttributes[sqstx.AttributeError].StringValue, "never answered")
	require.EqualValues(t, 1, calls.Load())
}

// While dead letters cannot be sent the message is redelivered, and not lost.
func TestDeadLetterQueueIsAway(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	var calls atomic.Int32
	q.consume(func(ctx context.Context, msg types.Message) error {
		if calls.Add(1) == 1 {
			_, err := q.client.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: &q.dead})
			require.NoError(t, err)
		} else if calls.Load() == 3 {
			return nil
		}
		return refuse(ctx, msg)
	}, sqstx.Config{})
	q.send("x")
	q.settled()
	require.EqualValues(t, 3, calls.Load())
}

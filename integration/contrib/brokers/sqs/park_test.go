package test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/await"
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

// A message that was never settled in its last delivery is dead-lettered without another attempt.
func TestGiveUpOnWhatEndsWorkers(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	q.hide(q.receive(q.url), 0)
	q.hide(q.receive(q.url), 0)
	q.consume(func(context.Context, types.Message) error {
		t.Error("the handler was called")
		return nil
	}, sqstx.Config{GiveUpAfter: 2})
	q.settled()
	require.Contains(t, reason(q.receive(q.dead)), "without an ack")
}

// While the dead-letter queue is missing, the message is kept and the rest of the queue is processed.
func TestDeadLetterQueueIsAway(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.consume(refuseBad, sqstx.Config{Backoff: quick})
	q.send("good")
	q.settled()
	q.drop(q.dead)
	q.send("bad", "good")
	await.Until(t, "the good message", func() bool { return q.left(q.url) == 1 })
	q.awaitLog("NonExistentQueue")
	q.createLike(q.dead)
	q.settled()
	require.Equal(t, "bad", *q.receive(q.dead).Body)
}

func TestAttributeLimits(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		attributes, size int
		added            []string
	}{
		"seven":               {7, 1, []string{sqstx.AttributeError, sqstx.AttributeQueue, origin}},
		"eight":               {8, 1, []string{sqstx.AttributeError, sqstx.AttributeQueue}},
		"nine":                {9, 1, []string{sqstx.AttributeError}},
		"ten":                 {10, 1, nil},
		"near the size limit": {1, 1<<20 - 60, []string{sqstx.AttributeError}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, nil)
			own := messageAttributes{}
			for i := range tc.attributes {
				own["a"+strconv.Itoa(i)] = text("x")
			}
			q.sendInput(&sqs.SendMessageInput{MessageBody: aws.String(strings.Repeat("x", tc.size)), MessageAttributes: own})
			q.consume(refuse, sqstx.Config{})
			letter := q.receive(q.dead)
			require.Len(t, *letter.Body, tc.size)
			for _, name := range tc.added {
				require.Contains(t, letter.MessageAttributes, name)
				delete(letter.MessageAttributes, name)
			}
			require.Equal(t, own, letter.MessageAttributes)
		})
	}
}

func TestThrottledDeadLetterKeepsItsReason(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	failOnce[sqs.SendMessageInput](q, &types.RequestThrottled{})
	q.send("x")
	q.consume(refuse, sqstx.Config{Backoff: quick})
	require.Equal(t, "no such account", reason(q.receive(q.dead)))
}

package test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

func TestAttemptsAndDeadLetterGetTheOriginal(t *testing.T) {
	t.Parallel()
	const trace = "Root=1-5759e988-bd862e3fe1be46a994272793"
	q := newQueue(t, nil)
	own := messageAttributes{"Tenant": text("north"), "Key": {DataType: aws.String("Binary.key"), BinaryValue: []byte{0, 255}}}
	q.sendInput(&sqs.SendMessageInput{
		MessageBody: aws.String("original"), MessageAttributes: own, MessageGroupId: aws.String("north"),
		MessageSystemAttributes: map[string]types.MessageSystemAttributeValue{
			"AWSTraceHeader": {DataType: aws.String("String"), StringValue: aws.String(trace)},
		},
	})
	var retried atomic.Bool
	q.consume(func(ctx context.Context, msg types.Message) error {
		assert.Equal(t, "original", *msg.Body)
		assert.Equal(t, own, msg.MessageAttributes)
		*msg.Body, *msg.ReceiptHandle, *msg.MessageAttributes["Tenant"].StringValue = "modified", "modified", "modified"
		msg.MessageAttributes["Key"].BinaryValue[0]++
		clear(msg.Attributes)
		if !retried.Swap(true) {
			return txidem.ErrInFlight
		}
		return refuse(ctx, msg)
	}, sqstx.Config{})
	letter := q.receive(q.dead)
	require.Equal(t, "original", *letter.Body)
	require.Subset(t, letter.MessageAttributes, own)
	require.Subset(t, letter.Attributes, attributes{groupID: "north", "AWSTraceHeader": trace})
	q.settled()
}

func TestIdentitySurvivesRoundTrips(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"FifoQueue": "true", "VisibilityTimeout": "60"})
	seen := make(chan types.Message, 1)
	q.consume(func(ctx context.Context, msg types.Message) error {
		seen <- msg
		return refuse(ctx, msg)
	}, sqstx.Config{})
	q.send("a:1&=%+")
	first := await.Receive(t, "the message", seen)
	for range 3 {
		q.sendBack(q.receive(q.dead))
		again := await.Receive(t, "the former dead letter", seen)
		require.Equal(t, *first.MessageId, *again.MessageId)
		for _, name := range []string{"MessageDeduplicationId", "SentTimestamp", groupID} {
			require.Equal(t, first.Attributes[name], again.Attributes[name], name)
		}
		require.NotContains(t, again.MessageAttributes, origin)
	}

	other := q.receive(q.dead)
	other.Body = aws.String("another message with forwarded attributes")
	q.sendBack(other)
	require.NotEqual(t, *first.MessageId, *await.Receive(t, "the other message", seen).MessageId)
}

// SQS does not reset the receive count when it moves a message.
func TestConsumeDeadLetterQueue(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.redrive(3)
	q.send("x")
	await.Until(t, "the redrive policy", func() bool {
		out, err := q.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &q.url})
		require.NoError(t, err)
		for _, msg := range out.Messages {
			q.hide(msg, 0)
		}
		return q.left(q.dead) == 1
	})
	q.url, q.dead = q.dead, q.create("final", nil)
	q.set(q.url, "ReceiveMessageWaitTimeSeconds", "1")
	var calls atomic.Int32
	q.consume(func(context.Context, types.Message) error {
		return fmt.Errorf("attempt %d", calls.Add(1))
	}, sqstx.Config{GiveUpAfter: 3, Backoff: quick})
	require.Equal(t, "attempt 3", reason(q.receive(q.dead)))
}

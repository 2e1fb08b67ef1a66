package test

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func withoutDelivery(msg types.Message) types.Message {
	msg.ReceiptHandle, msg.Attributes = nil, maps.Clone(msg.Attributes)
	delete(msg.Attributes, receiveCount)
	return msg
}

// The stored format is permanent. The queue has no redrive policy.
func TestStoreRoundTrip(t *testing.T) {
	t.Parallel()
	const trace = "Root=1-5759e988-bd862e3fe1be46a994272793"
	box, q := letterbox.New(t), newQueue(t, attributes{"FifoQueue": "true", "VisibilityTimeout": "60"})
	q.sendInput(&sqs.SendMessageInput{
		MessageBody: aws.String("é\t<&>"), MessageGroupId: aws.String("north"), MessageDeduplicationId: aws.String("c-1"),
		MessageAttributes: messageAttributes{
			"MessageId": text("mine"),
			"Key":       {DataType: aws.String("Binary.key"), BinaryValue: []byte{0, 255}},
			"Cents":     {DataType: aws.String("Number"), StringValue: aws.String("125")},
		},
		MessageSystemAttributes: map[string]types.MessageSystemAttributeValue{
			"AWSTraceHeader": {DataType: aws.String("String"), StringValue: aws.String(trace)},
		},
	})
	seen := make(chan types.Message, 2)
	q.consume(func(ctx context.Context, msg types.Message) error {
		seen <- msg
		return refuse(ctx, msg)
	}, sqstx.Config{DeadLetterStore: box.Store})

	first, l := await.Receive(t, "the message", seen), box.Await(1)[0]
	require.Equal(t, q.arn(q.url), l.Source)
	require.Equal(t, *first.MessageId, l.Ref)
	require.Equal(t, "é\t<&>", string(l.Body))
	require.Equal(t, []string{"Cents=125", "Key=\x00\xff", "MessageId=mine"}, letterbox.Lines(l.Headers))
	system := func(name string) string { return name + "=" + first.Attributes[name] }
	require.Equal(t, []string{
		"AWSTraceHeader=" + trace, system("ApproximateFirstReceiveTimestamp"), "DataType.Cents=Number", "DataType.Key=Binary.key",
		"MD5OfBody=" + *first.MD5OfBody, "MD5OfMessageAttributes=" + *first.MD5OfMessageAttributes, "MessageDeduplicationId=c-1",
		"MessageGroupId=north", "MessageId=" + l.Ref, system("SenderId"), system("SentTimestamp"), system("SequenceNumber"),
	}, letterbox.Lines(l.Properties))

	box.MarkAll()
	again := await.Receive(t, "the retry", seen)
	require.Equal(t, withoutDelivery(first), withoutDelivery(again))
	require.Empty(t, *again.ReceiptHandle)
	require.Equal(t, "2", again.Attributes[receiveCount])
	q.settled()
}

func TestStoreRetryOfCommittedMessage(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, attributes{"VisibilityTimeout": "60"})
	handle, effects := letterbox.FailAfterCommit(box, func(msg types.Message) string { return *msg.MessageId + msg.Attributes["SentTimestamp"] })
	q.send("x")
	q.consume(handle, sqstx.Config{DeadLetterStore: box.Store})
	box.Await(1)
	box.MarkAll()
	box.Await(0)
	require.EqualValues(t, 1, effects.Load())
}

// A dead letter from a queue that was sent back keeps its first id in the store.
func TestStoreAfterDeadLetterQueue(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, attributes{"VisibilityTimeout": "60"})
	sent, err := q.client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: &q.url, MessageBody: aws.String("x")})
	require.NoError(t, err)
	stop := q.consume(refuse, sqstx.Config{})
	letter := q.receive(q.dead)
	require.NoError(t, stop())
	q.sendBack(letter)
	q.consume(refuse, sqstx.Config{DeadLetterStore: box.Store})
	l := box.Await(1)[0]
	require.Equal(t, *sent.MessageId, string(l.Properties.Get("MessageId")))
	require.Nil(t, l.Headers.Get(origin))
}

// The first deletion fails. The letter releases its FIFO group, whose next message is equal but for its ids.
func TestStoreRedeliveryAfterPut(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, attributes{"FifoQueue": "true"})
	for _, id := range []string{"1", "2"} {
		q.sendInput(&sqs.SendMessageInput{
			MessageBody: aws.String("x"), MessageGroupId: aws.String("north"), MessageDeduplicationId: &id,
			MessageAttributes: messageAttributes{"a": text("1"), "b": text("2"), "c": text("3")},
		})
	}
	failOnce[sqs.DeleteMessageBatchInput](q, errors.New("connection lost"))
	var calls atomic.Int32
	q.consume(func(ctx context.Context, msg types.Message) error {
		calls.Add(1)
		*msg.Body, *msg.MessageId = "modified", "modified"
		return refuse(ctx, msg)
	}, sqstx.Config{DeadLetterStore: box.Store})
	q.settled()
	require.GreaterOrEqual(t, calls.Load(), int32(3))
	require.Equal(t, "x", string(box.Await(2)[0].Body))
}

// The redrive policy provides GiveUpAfter, and the role has no permission for its queue.
func TestStoreWithRedrivePolicy(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, attributes{"VisibilityTimeout": "60"})
	q.redrive(2)
	q.restrict("SendMessage", "GetQueueAttributes", "GetQueueUrl")
	require.ErrorContains(t, q.failure(sqstx.Config{DeadLetterStore: box.Store, GiveUpAfter: 3}), "maxReceiveCount 2")
	q.send("bad")
	q.consume(failBad, sqstx.Config{DeadLetterStore: box.Store, Backoff: quick})
	require.Equal(t, 2, box.Await(1)[0].Attempts)
	q.settled()
	require.Zero(t, q.left(q.dead))
	require.NotContains(t, q.logs.String(), "AccessDenied")
}

func TestStoreIncompleteLetter(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, nil)
	require.NoError(t, box.Put(t.Context(), deadletter.Letter{Source: q.arn(q.url), Ref: "1"}))
	q.consume(func(context.Context, types.Message) error {
		assert.Fail(t, "the handler got a message without an id")
		return nil
	}, sqstx.Config{DeadLetterStore: box.Store})
	box.MarkAll()
	require.Contains(t, box.Await(1)[0].Error, `"MessageId" is missing`)
}

func TestStoreConfigErrors(t *testing.T) {
	t.Parallel()
	box, q := letterbox.New(t), newQueue(t, nil)
	require.ErrorContains(t, q.failure(sqstx.Config{DeadLetter: q.dead, DeadLetterStore: box.Store}), "remove one of them")
	require.ErrorContains(t, q.failure(sqstx.Config{}), "or set Config.DeadLetterStore")
}

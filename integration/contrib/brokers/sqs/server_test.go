package test

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
)

func (q *queue) hide(msg types.Message, seconds int32) {
	q.t.Helper()
	_, err := q.client.ChangeMessageVisibility(q.t.Context(), &sqs.ChangeMessageVisibilityInput{
		QueueUrl: &q.url, ReceiptHandle: msg.ReceiptHandle, VisibilityTimeout: seconds,
	})
	require.NoError(q.t, err)
}

const (
	receiveCount = string(types.MessageSystemAttributeNameApproximateReceiveCount)
	groupID      = string(types.MessageSystemAttributeNameMessageGroupId)
)

// What the adapter relies on is so with this server, also when it is killed meanwhile.
func TestServer(t *testing.T) {
	t.Parallel()
	t.Run("visibility", func(t *testing.T) {
		t.Parallel()
		q := newQueueOn(t, sqsserver.Start(t), nil)
		q.redrive(3)
		q.send("x")
		msg, received := q.receive(q.url), time.Now()
		require.Equal(t, "1", msg.Attributes[receiveCount])
		q.hide(msg, 4)
		q.server.Kill()
		q.server.Restart(t)
		msg = q.receive(q.url)
		require.GreaterOrEqual(t, time.Since(received), 4*time.Second, "longer than VisibilityTimeout")
		require.Equal(t, "2", msg.Attributes[receiveCount])
		q.hide(msg, 1)
		msg = q.receive(q.url)
		require.Equal(t, "3", msg.Attributes[receiveCount])
		q.hide(msg, 1)
		await.Until(t, "the redrive policy", func() bool {
			out, err := q.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &q.url})
			require.NoError(t, err)
			require.Empty(t, out.Messages)
			return q.left(q.dead) == 1
		})
	})
	t.Run("batch of one group", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t, attributes{"FifoQueue": "true", "VisibilityTimeout": "1"})
		q.send("a:1", "a:2")
		out, err := q.client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &q.url, MaxNumberOfMessages: 2})
		require.NoError(t, err)
		require.Len(t, out.Messages, 2)
		require.Equal(t, "a:1", *q.receive(q.url).Body)
	})
	t.Run("groups", func(t *testing.T) {
		t.Parallel()
		q := newQueue(t, attributes{"FifoQueue": "true", "VisibilityTimeout": "600"})
		q.send("a:1", "a:2", "b:1")
		first, other := q.receive(q.url), q.receive(q.url)
		require.Equal(t, "a:1", *first.Body)
		require.Equal(t, "a", first.Attributes[groupID])
		require.Equal(t, "b:1", *other.Body, "group a waits")
		q.hide(first, 1)
		first = q.receive(q.url)
		require.Equal(t, "a:1", *first.Body)
		q.delete(q.url, first)
		require.Equal(t, "a:2", *q.receive(q.url).Body)
	})
}

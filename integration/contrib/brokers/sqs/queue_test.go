package test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
)

type attributes = map[string]string

// queue is a source queue and its dead-letter queue.
type queue struct {
	t         *testing.T
	server    *sqsserver.Server
	client    *sqs.Client // the test's
	adapter   *sqs.Client // the consumer's
	logs      logs
	url, dead string
}

// newQueue makes a queue with these attributes, and a short VisibilityTimeout unless they have one.
func newQueue(t *testing.T, with attributes) *queue {
	t.Helper()
	return newQueueOn(t, sqsserver.Shared(t), with)
}

func newQueueOn(t *testing.T, server *sqsserver.Server, with attributes) *queue {
	t.Helper()
	q := &queue{t: t, server: server, client: sqsserver.Connect(server.URL())}
	q.adapter = q.client
	all := attributes{"VisibilityTimeout": "2", "ReceiveMessageWaitTimeSeconds": "1"}
	for name, value := range with {
		all[name] = value
	}
	q.url = q.create("charges", all)
	q.dead = q.create("dead", attributes{"FifoQueue": all["FifoQueue"]})
	return q
}

func (q *queue) create(name string, with attributes) string {
	q.t.Helper()
	name = fmt.Sprintf("txidem-%s-%s", name, rand.Text())
	if with["FifoQueue"] == "true" {
		name += ".fifo"
	} else {
		delete(with, "FifoQueue")
	}
	out, err := q.client.CreateQueue(q.t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: with})
	require.NoError(q.t, err)
	q.t.Cleanup(func() {
		_, _ = q.client.DeleteQueue(context.Background(), &sqs.DeleteQueueInput{QueueUrl: out.QueueUrl})
	})
	return *out.QueueUrl
}

// intercept wraps every request of the consumer in f.
func (q *queue) intercept(
	f func(context.Context, middleware.InitializeInput, middleware.InitializeHandler) (
		middleware.InitializeOutput, middleware.Metadata, error),
) {
	q.adapter = sqs.New(q.adapter.Options(), func(o *sqs.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Initialize.Add(middleware.InitializeMiddlewareFunc(rand.Text(), f), middleware.Before)
		})
	})
}

// redrive has SQS move messages to the queue of dead letters that were received so often.
func (q *queue) redrive(maxReceiveCount int) {
	q.t.Helper()
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, q.attributes(q.dead)["QueueArn"], maxReceiveCount)
	q.set(q.url, "RedrivePolicy", policy)
}

func (q *queue) set(url, name, value string) {
	q.t.Helper()
	_, err := q.client.SetQueueAttributes(q.t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: &url, Attributes: attributes{name: value},
	})
	require.NoError(q.t, err)
}

func (q *queue) attributes(url string) attributes {
	q.t.Helper()
	out, err := q.client.GetQueueAttributes(q.t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: &url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	require.NoError(q.t, err)
	return out.Attributes
}

// send sends messages. What is before a colon is the group of a FIFO queue.
func (q *queue) send(bodies ...string) {
	q.t.Helper()
	for _, body := range bodies {
		msg := &sqs.SendMessageInput{QueueUrl: &q.url, MessageBody: &body}
		if strings.HasSuffix(q.url, ".fifo") {
			group, _, _ := strings.Cut(body, ":")
			msg.MessageGroupId, msg.MessageDeduplicationId = &group, &body
		}
		_, err := q.client.SendMessage(q.t.Context(), msg)
		require.NoError(q.t, err)
	}
}

// receive waits for a message, as somebody without the adapter.
func (q *queue) receive(url string) types.Message {
	q.t.Helper()
	var messages []types.Message
	await.Until(q.t, "a message", func() bool {
		out, err := q.client.ReceiveMessage(q.t.Context(), &sqs.ReceiveMessageInput{
			QueueUrl: &url, WaitTimeSeconds: 1, MessageAttributeNames: []string{"All"},
			MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
		})
		require.NoError(q.t, err)
		messages = out.Messages
		return len(messages) > 0
	})
	return messages[0]
}

func (q *queue) delete(url string, msg types.Message) {
	q.t.Helper()
	_, err := q.client.DeleteMessage(q.t.Context(), &sqs.DeleteMessageInput{QueueUrl: &url, ReceiptHandle: msg.ReceiptHandle})
	require.NoError(q.t, err)
}

// consume runs the adapter until stop is called, which returns what Consume does. cfg may be empty.
func (q *queue) consume(handle sqstx.Handler, cfg sqstx.Config) (stop func() error) {
	q.t.Helper()
	if cfg.DeadLetter == "" && cfg.DeadLetterStore == nil && q.attributes(q.url)["RedrivePolicy"] == "" {
		cfg.DeadLetter = q.dead
	}
	cfg.Logger = slog.New(slog.NewTextHandler(&q.logs, nil))
	client, url := q.adapter, q.url
	return background.Run(q.t, func(ctx context.Context) error {
		return sqstx.Consume(ctx, client, url, handle, &cfg)
	})
}

// left returns how many messages are not deleted.
func (q *queue) left(url string) int {
	q.t.Helper()
	time.Sleep(50 * time.Millisecond) // tests poll this, and share a server that handles one request at a time
	left, all := 0, q.attributes(url)
	for _, state := range []string{"", "Delayed", "NotVisible"} {
		n, err := strconv.Atoi(all["ApproximateNumberOfMessages"+state])
		require.NoError(q.t, err)
		left += n
	}
	return left
}

func (q *queue) settled() {
	q.t.Helper()
	await.Until(q.t, "an empty queue", func() bool { return q.left(q.url) == 0 })
}

func (q *queue) drop(url string) {
	q.t.Helper()
	_, err := q.client.DeleteQueue(q.t.Context(), &sqs.DeleteQueueInput{QueueUrl: &url})
	require.NoError(q.t, err)
}

// createLike creates a standard queue with the name in url, and returns its URL.
func (q *queue) createLike(url string) string {
	q.t.Helper()
	out, err := q.client.CreateQueue(q.t.Context(), &sqs.CreateQueueInput{QueueName: aws.String(url[strings.LastIndex(url, "/")+1:])})
	require.NoError(q.t, err)
	return *out.QueueUrl
}

func (q *queue) arn(url string) string { return q.attributes(url)["QueueArn"] }

// failure returns the error with which Consume stops by itself.
func (q *queue) failure(cfg sqstx.Config) error {
	ctx, cancel := context.WithTimeout(q.t.Context(), await.Limit)
	defer cancel()
	cfg.Logger = slog.New(slog.DiscardHandler)
	return sqstx.Consume(ctx, q.adapter, q.url, refuseBad, &cfg)
}

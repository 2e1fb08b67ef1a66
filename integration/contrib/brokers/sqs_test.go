package brokers

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
)

func TestSQS(t *testing.T) { run(t, "sqs", &sqsBroker{}) }

// consumeSQS is given the URLs of the server, of the queue, and of that for dead letters.
func consumeSQS(ctx context.Context, address string, handle func(context.Context, message) error) error {
	urls := strings.Fields(address)
	return sqstx.Consume(ctx, sqsserver.Connect(urls[0]), urls[1], sqstx.JSON(handle), &sqstx.Config{
		DeadLetter: urls[2], Concurrency: workerConcurrency,
	})
}

type sqsBroker struct {
	server      *sqsserver.Server
	client      *sqs.Client
	queue, dead string // their URLs
}

func (b *sqsBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart(t)
		return
	}
	b.server = sqsserver.Start(t)
	b.client = sqsserver.Connect(b.server.URL())
	for name, queue := range map[string]*string{"charges": &b.queue, "dead": &b.dead} {
		out, err := b.client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: aws.String(fmt.Sprintf("txidem-%s-%d", name, time.Now().UnixNano())),
			Attributes: map[string]string{
				"VisibilityTimeout":             strconv.Itoa(int(ackDeadline / time.Second)),
				"ReceiveMessageWaitTimeSeconds": "1",
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		*queue = *out.QueueUrl
		t.Cleanup(func() { _, _ = b.client.DeleteQueue(context.Background(), &sqs.DeleteQueueInput{QueueUrl: queue}) })
	}
}

func (b *sqsBroker) kill() { b.server.Kill() }

func (b *sqsBroker) address() string { return b.server.URL() + " " + b.queue + " " + b.dead }

func (b *sqsBroker) publish(ctx context.Context, bodies [][]byte) error {
	for batch := range slices.Chunk(bodies, 10) {
		entries := make([]types.SendMessageBatchRequestEntry, len(batch))
		for i, body := range batch {
			entries[i] = types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), MessageBody: aws.String(string(body))}
		}
		out, err := b.client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: &b.queue, Entries: entries})
		if err != nil {
			return err
		} else if len(out.Failed) > 0 {
			return fmt.Errorf("not published: %s", *out.Failed[0].Code)
		}
	}
	return nil
}

func (b *sqsBroker) left(ctx context.Context) (int, error) {
	out, err := b.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &b.queue, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return 0, err
	}
	left := 0
	for _, state := range []string{"", "Delayed", "NotVisible"} {
		n, err := strconv.Atoi(out.Attributes["ApproximateNumberOfMessages"+state])
		if err != nil {
			return 0, err
		}
		left += n
	}
	return left, nil
}

func (b *sqsBroker) parked(ctx context.Context) ([][]byte, error) {
	var bodies [][]byte
	for {
		out, err := b.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &b.dead, MaxNumberOfMessages: 10, VisibilityTimeout: 600, WaitTimeSeconds: 1,
		})
		if err != nil || len(out.Messages) == 0 {
			return bodies, err
		}
		for _, msg := range out.Messages {
			bodies = append(bodies, []byte(*msg.Body))
		}
	}
}

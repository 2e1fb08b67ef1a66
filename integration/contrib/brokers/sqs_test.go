package brokers

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestSQS(t *testing.T) { run(t, "sqs", &sqsBroker{}) }

// consumeSQS is given the URLs of the server, of the queue, and of that for dead letters.
func consumeSQS(ctx context.Context, address string, store *deadletter.Store, handle handler) error {
	urls := strings.Split(address, " ")
	client := sqs.NewFromConfig(sqsserver.Config(urls[0]), func(o *sqs.Options) {
		if store != nil {
			o.APIOptions = append(o.APIOptions, exitOnSend)
		}
	})
	return sqstx.Consume(ctx, client, urls[1], sqstx.JSON(handle), &sqstx.Config{
		DeadLetter: urls[2], DeadLetterStore: store, Concurrency: workerConcurrency,
	})
}

// exitOnSend fails the test if the adapter sends a message to any queue.
func exitOnSend(stack *middleware.Stack) error {
	if strings.HasPrefix(stack.ID(), "SendMessage") {
		fmt.Fprintln(os.Stderr, "worker: a consumer with a store called", stack.ID())
		os.Exit(1)
	}
	return nil
}

type sqsBroker struct {
	server             *sqsserver.Server
	client             *sqs.Client
	queue, dead, audit string  // their URLs
	topic              *string // its ARN, once there is a second subscriber
}

func (b *sqsBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart(t)
		return
	}
	b.server = sqsserver.Start(t)
	b.client = sqsserver.Connect(b.server.URL())
	var err error
	if b.queue, err = b.create(t.Context(), "charges"); err != nil {
		t.Fatal(err)
	}
}

// create returns the URL of a new queue.
func (b *sqsBroker) create(ctx context.Context, name string) (string, error) {
	out, err := b.client.CreateQueue(ctx, &sqs.CreateQueueInput{
		QueueName: &name,
		Attributes: map[string]string{
			"VisibilityTimeout":             strconv.Itoa(int(ackDeadline / time.Second)),
			"ReceiveMessageWaitTimeSeconds": "1",
		},
	})
	if err != nil {
		return "", err
	}
	return *out.QueueUrl, nil
}

func (b *sqsBroker) addDeadLetterQueue(ctx context.Context) (err error) {
	b.dead, err = b.create(ctx, "dead")
	return err
}

// addSubscriber subscribes both queues to an SNS topic. The second would not notice a message that is sent to the first
// directly; see exitOnSend.
func (b *sqsBroker) addSubscriber(ctx context.Context) (err error) {
	if b.audit, err = b.create(ctx, "audit"); err != nil {
		return err
	}
	topic, err := b.sns().CreateTopic(ctx, &sns.CreateTopicInput{Name: aws.String("charges")})
	if err != nil {
		return err
	}
	b.topic = topic.TopicArn
	for _, queue := range []string{b.queue, b.audit} {
		attributes, err := b.attributes(ctx, queue)
		if err != nil {
			return err
		}
		_, err = b.sns().Subscribe(ctx, &sns.SubscribeInput{
			TopicArn: b.topic, Protocol: aws.String("sqs"), Endpoint: aws.String(attributes["QueueArn"]),
			Attributes: map[string]string{"RawMessageDelivery": "true"},
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *sqsBroker) sns() *sns.Client { return sns.NewFromConfig(sqsserver.Config(b.server.URL())) }

func (b *sqsBroker) attributes(ctx context.Context, queue string) (map[string]string, error) {
	out, err := b.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return nil, err
	}
	return out.Attributes, nil
}

func (b *sqsBroker) kill() { b.server.Kill() }

func (b *sqsBroker) address() string { return b.server.URL() + " " + b.queue + " " + b.dead }

func (b *sqsBroker) publish(ctx context.Context, bodies [][]byte) error {
	if b.topic != nil {
		return b.notify(ctx, bodies)
	}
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

func (b *sqsBroker) notify(ctx context.Context, bodies [][]byte) error {
	for batch := range slices.Chunk(bodies, 10) {
		entries := make([]snstypes.PublishBatchRequestEntry, len(batch))
		for i, body := range batch {
			entries[i] = snstypes.PublishBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), Message: aws.String(string(body))}
		}
		out, err := b.sns().PublishBatch(ctx, &sns.PublishBatchInput{TopicArn: b.topic, PublishBatchRequestEntries: entries})
		if err != nil {
			return err
		} else if len(out.Failed) > 0 {
			return fmt.Errorf("not published: %s", *out.Failed[0].Code)
		}
	}
	return nil
}

func (b *sqsBroker) left(ctx context.Context) (int, error) {
	attributes, err := b.attributes(ctx, b.queue)
	if err != nil {
		return 0, err
	}
	left := 0
	for _, state := range []string{"", "Delayed", "NotVisible"} {
		n, err := strconv.Atoi(attributes["ApproximateNumberOfMessages"+state])
		if err != nil {
			return 0, err
		}
		left += n
	}
	return left, nil
}

func (b *sqsBroker) parked(ctx context.Context) ([][]byte, error) { return b.drain(ctx, b.dead) }

func (b *sqsBroker) subscribed(ctx context.Context) ([][]byte, error) { return b.drain(ctx, b.audit) }

func (b *sqsBroker) drain(ctx context.Context, queue string) ([][]byte, error) {
	var bodies [][]byte
	for {
		out, err := b.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &queue, MaxNumberOfMessages: 10, VisibilityTimeout: 600, WaitTimeSeconds: 1,
		})
		if err != nil || len(out.Messages) == 0 {
			return bodies, err
		}
		for _, msg := range out.Messages {
			bodies = append(bodies, []byte(*msg.Body))
		}
	}
}

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Finish: sqsserver.StopShared, Setup: func(ctx context.Context, conn *pgx.Conn) error {
		if _, err := migrations.Apply(ctx, conn, nil); err != nil {
			return err
		}
		_, err := conn.Exec(ctx, `CREATE TABLE charges (position serial, account text, cents int)`)
		return err
	}})
}

// function is the example with its queues and database. Its methods play the part of the event source mapping.
type function struct {
	*batchHandler
	t    *testing.T
	pool *pgxpool.Pool
}

// newFunction takes the suffix of the queue names: "" or ".fifo".
func newFunction(t *testing.T, suffix string) *function {
	t.Helper()
	pool, client := testdb.New(t).Pool(t), sqsserver.Connect(sqsserver.Shared(t).URL())
	create := func() string {
		out, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName:  aws.String(rand.Text() + suffix),
			Attributes: map[string]string{"FifoQueue": strconv.FormatBool(suffix != ""), "VisibilityTimeout": "600"},
		})
		require.NoError(t, err)
		return *out.QueueUrl
	}
	handle, err := newChargeHandler(pool)
	require.NoError(t, err)
	return &function{t: t, pool: pool, batchHandler: &batchHandler{
		handle: handle, client: client, queue: create(), deadLetters: create(), logger: slog.New(slog.DiscardHandler),
		retry: txidem.Backoff{Max: time.Millisecond}, outage: txidem.Backoff{Initial: time.Hour},
	}}
}

var attributes = map[string]types.MessageAttributeValue{
	"Tenant": {DataType: aws.String("String"), StringValue: aws.String("north")},
	"Key":    {DataType: aws.String("Binary"), BinaryValue: []byte{0, 255}},
}

func body(cents int) string {
	return fmt.Sprintf(`{"id":"c-%d","account":"acme","cents":%[1]d}`, cents)
}

func (f *function) send(group string, bodies ...string) {
	for _, text := range bodies {
		in := &sqs.SendMessageInput{QueueUrl: &f.queue, MessageBody: &text, MessageGroupId: &group, MessageAttributes: attributes}
		if strings.HasSuffix(f.queue, ".fifo") {
			in.MessageDeduplicationId = aws.String(rand.Text())
		}
		_, err := f.client.SendMessage(f.t.Context(), in)
		require.NoError(f.t, err)
	}
}

func (f *function) receive(queue string) []types.Message {
	out, err := f.client.ReceiveMessage(f.t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: &queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 20, MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})
	require.NoError(f.t, err)
	require.NotEmpty(f.t, out.Messages)
	return out.Messages
}

// invoke passes one batch through the Lambda runtime's JSON handler, deletes what is not reported, and returns the other bodies.
func (f *function) invoke(timeout time.Duration) (failed []string) {
	type record struct {
		types.Message
		EventSourceARN string
	}
	var event struct{ Records []record }
	for _, msg := range f.receive(f.queue) {
		event.Records = append(event.Records, record{msg, "arn:aws:sqs:us-east-1:123456789012:" + path.Base(f.queue)})
	}
	payload, err := json.Marshal(event)
	require.NoError(f.t, err)
	ctx, cancel := context.WithTimeout(f.t.Context(), timeout)
	defer cancel()
	response, err := lambda.NewHandler(f.handleBatch).Invoke(ctx, payload)
	require.NoError(f.t, err)
	require.NoError(f.t, ctx.Err(), "the function timed out")
	for _, r := range event.Records {
		if strings.Contains(string(response), `{"itemIdentifier":"`+*r.MessageId+`"}`) {
			failed = append(failed, *r.Body)
			continue
		}
		_, err := f.client.DeleteMessage(f.t.Context(), &sqs.DeleteMessageInput{QueueUrl: &f.queue, ReceiptHandle: r.ReceiptHandle})
		require.NoError(f.t, err)
	}
	return failed
}

// failOnce replaces the first attempt at a body.
func (f *function) failOnce(text string, fail func(context.Context) error) {
	handle, failed := f.handle, false
	f.handle = func(ctx context.Context, msg events.SQSMessage) error {
		if msg.Body == text && !failed {
			failed = true
			return fail(ctx)
		}
		return handle(ctx, msg)
	}
}

func (f *function) booked() (cents []int) {
	require.NoError(f.t, f.pool.QueryRow(f.t.Context(), `SELECT array_agg(cents ORDER BY position) FROM charges`).Scan(&cents))
	return cents
}

// drain invokes the function until n charges are booked. No message may fail.
func (f *function) drain(n int) []int {
	for len(f.booked()) < n {
		require.Empty(f.t, f.invoke(await.Limit))
	}
	return f.booked()
}

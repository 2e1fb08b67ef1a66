package test

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/suite"
)

func TestPolicy(t *testing.T) {
	if testing.Short() {
		t.Parallel() // the full run measures the heap
	}
	suite.Run(t, suite.Broker{NewQueue: func(t *testing.T) suite.Queue {
		t.Helper()
		q := newQueue(t, attributes{"VisibilityTimeout": "10"})
		q.redrive(5)
		return &policyQueue{queue: q}
	}})
}

type policyQueue struct {
	*queue
	letters []types.Message // received from the dead-letter queue, and invisible there
}

func (q *policyQueue) Publish(messages []suite.Raw) {
	for batch := range slices.Chunk(messages, 10) {
		in := &sqs.SendMessageBatchInput{QueueUrl: &q.url}
		for i, raw := range batch {
			headers := messageAttributes{}
			for name, value := range raw.Headers {
				headers[name] = text(value)
			}
			in.Entries = append(in.Entries, types.SendMessageBatchRequestEntry{
				Id: aws.String(strconv.Itoa(i)), MessageBody: aws.String(string(raw.Body)), MessageAttributes: headers,
			})
		}
		out, err := q.client.SendMessageBatch(q.t.Context(), in)
		require.NoError(q.t, err)
		require.Empty(q.t, out.Failed)
	}
}

func (q *policyQueue) Consume(ctx context.Context, handle suite.Handler, o suite.Options) error {
	return sqstx.Consume(ctx, q.adapter, q.url, sqstx.JSON(handle), &sqstx.Config{
		DeadLetterStore: o.DeadLetterStore, Concurrency: o.Concurrency, GiveUpAfter: o.GiveUpAfter, Backoff: o.Backoff,
		Logger: o.Logger, Health: o.Health, Observer: o.Observer,
	})
}

func (q *policyQueue) Left() int { return q.left(q.url) }

func (q *policyQueue) Delete() { q.drop(q.url) }

func (q *policyQueue) DeadLetters() (all []suite.Letter) {
	for _, letter := range q.receiveLetters() {
		raw := suite.Raw{Body: []byte(*letter.Body), Headers: map[string]string{}}
		for name, value := range letter.MessageAttributes {
			raw.Headers[name] = *value.StringValue
		}
		all = append(all, suite.Letter{Raw: raw, Reason: reason(letter)})
	}
	return all
}

func (q *policyQueue) SendBack() {
	for _, letter := range q.receiveLetters() {
		q.sendBack(letter)
	}
	q.letters = nil
}

func (q *policyQueue) receiveLetters() []types.Message {
	for {
		out, err := q.client.ReceiveMessage(q.t.Context(), &sqs.ReceiveMessageInput{
			QueueUrl: &q.dead, MaxNumberOfMessages: 10, VisibilityTimeout: 3600, MessageAttributeNames: []string{"All"},
		})
		require.NoError(q.t, err)
		if len(out.Messages) == 0 {
			return q.letters
		}
		q.letters = append(q.letters, out.Messages...)
	}
}

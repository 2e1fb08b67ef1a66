package test

import (
	"context"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/txidem"
)

type messageAttributes = map[string]types.MessageAttributeValue

const origin = "Txidem-Origin"

var quick = txidem.Backoff{Initial: 10 * time.Millisecond, Max: 100 * time.Millisecond}

func text(value string) types.MessageAttributeValue {
	return types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &value}
}

func reason(letter types.Message) string {
	return aws.ToString(letter.MessageAttributes[sqstx.AttributeError].StringValue)
}

func refuseBad(ctx context.Context, msg types.Message) error {
	if *msg.Body == "bad" {
		return refuse(ctx, msg)
	}
	return nil
}

// sendInput sends a message to the source.
func (q *queue) sendInput(in *sqs.SendMessageInput) {
	q.t.Helper()
	in.QueueUrl = &q.url
	_, err := q.client.SendMessage(q.t.Context(), in)
	require.NoError(q.t, err)
}

// sendBack moves a dead letter to the source, as the README describes. moto has no StartMessageMoveTask.
func (q *queue) sendBack(letter types.Message) {
	q.t.Helper()
	in := &sqs.SendMessageInput{MessageBody: letter.Body, MessageAttributes: letter.MessageAttributes}
	if group, ok := letter.Attributes[groupID]; ok {
		in.MessageGroupId = &group
	}
	if strings.HasSuffix(q.url, ".fifo") {
		in.MessageDeduplicationId = letter.MessageId
	}
	q.sendInput(in)
	q.delete(q.dead, letter)
}

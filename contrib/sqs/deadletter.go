package sqstx

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/txidem/txidem-go/internal/consume"
)

// Message attributes that are added to a dead letter, as far as the limits on their number and on its size allow.
const (
	AttributeError = "Txidem-Error" // the reason
	AttributeQueue = "Txidem-Queue" // the ARN of the source queue
)

const maxAttributes = 10

// DeadLetter sends the message to the dead-letter queue. If SQS will keep refusing it, the redrive policy takes over.
func (m *message) DeadLetter(ctx context.Context, reason string) error {
	err := m.send(ctx, reason)
	remedy := remedyFor(err, "SendMessage")
	if isInvalidParameter(err) {
		remedy = "check the MaximumMessageSize of the dead-letter queue"
	}
	switch {
	case remedy == "":
		return err
	case m.source.maxReceives > 0 && !m.endedTx:
		return fmt.Errorf("%w for its redrive policy: %w; %s", consume.ErrLost, err, remedy)
	default:
		return fmt.Errorf("%w; %s", err, remedy)
	}
}

// send removes the added attributes, last first, until SQS accepts the letter. The producer's are never removed.
func (m *message) send(ctx context.Context, reason string) error {
	letter := m.letter()
	added := m.annotate(letter.MessageAttributes, reason)
	for kept := len(added); ; kept-- {
		if kept == 0 || len(letter.MessageAttributes) <= maxAttributes {
			_, err := m.client.SendMessage(ctx, letter)
			if err == nil && kept < len(added) {
				m.policy.Log(ctx, slog.LevelWarn, "dead letter attributes omitted because of SQS limits",
					m.idAttr(), slog.Any("omitted", added[kept:]))
			}
			if kept == 0 || !isInvalidParameter(err) {
				return err
			}
		}
		delete(letter.MessageAttributes, added[kept-1])
	}
}

// annotate adds this package's attributes and returns their names. The origin of a former dead letter stays as it is.
func (m *message) annotate(attributes map[string]types.MessageAttributeValue, reason string) []string {
	attributes[AttributeError], attributes[AttributeQueue] = text(reason), text(m.source.arn)
	if _, ok := decodeOrigin(m.raw); ok {
		return []string{AttributeError, AttributeQueue}
	}
	attributes[attributeOrigin] = text(encodeOrigin(m.raw))
	return []string{AttributeError, AttributeQueue, attributeOrigin}
}

// letter returns the request that sends the message unchanged.
func (m *message) letter() *sqs.SendMessageInput {
	letter := &sqs.SendMessageInput{
		QueueUrl: &m.deadLetter, MessageBody: m.raw.Body, MessageAttributes: map[string]types.MessageAttributeValue{},
	}
	maps.Copy(letter.MessageAttributes, m.raw.MessageAttributes)
	if group, ok := m.raw.Attributes[groupID]; ok {
		letter.MessageGroupId = &group // on a standard queue, the tenant for fair queuing
	}
	if trace, ok := m.raw.Attributes[traceHeader]; ok {
		letter.MessageSystemAttributes = map[string]types.MessageSystemAttributeValue{
			traceHeader: {DataType: aws.String(stringType), StringValue: &trace},
		}
	}
	if isFIFO(m.deadLetter) {
		// With the producer's deduplication id, SQS would drop a letter that was sent back and failed within five minutes.
		letter.MessageDeduplicationId = m.raw.MessageId
		letter.MessageGroupId = cmp.Or(letter.MessageGroupId, m.raw.MessageId)
	}
	return letter
}

func text(value string) types.MessageAttributeValue {
	return types.MessageAttributeValue{DataType: aws.String(stringType), StringValue: &value}
}

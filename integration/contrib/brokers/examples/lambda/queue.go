package main

import (
	"context"
	"strings"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// delay sets the time of the redelivery. If that fails, the queue's visibility timeout applies.
func (b *batchHandler) delay(ctx context.Context, msg events.SQSMessage, d time.Duration) {
	_, err := b.client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{
		QueueUrl: &b.queue, ReceiptHandle: &msg.ReceiptHandle, VisibilityTimeout: int32(d.Seconds()) + 1,
	})
	if err != nil {
		b.logger.WarnContext(ctx, "redelivery not delayed", "message", msg.MessageId, "error", err)
	}
}

// deadLetter adds nothing to the message, which may already have ten attributes or the maximum size. The reason is in the log.
func (b *batchHandler) deadLetter(ctx context.Context, msg events.SQSMessage) error {
	letter := &sqs.SendMessageInput{
		QueueUrl: &b.deadLetters, MessageBody: &msg.Body, MessageAttributes: map[string]types.MessageAttributeValue{},
	}
	for name, a := range msg.MessageAttributes {
		letter.MessageAttributes[name] = types.MessageAttributeValue{
			DataType: &a.DataType, StringValue: a.StringValue, BinaryValue: a.BinaryValue,
		}
	}
	if group, ok := msg.Attributes["MessageGroupId"]; ok {
		letter.MessageGroupId = &group
	}
	if strings.HasSuffix(b.deadLetters, ".fifo") {
		letter.MessageDeduplicationId = &msg.MessageId
	}
	out, err := b.client.SendMessage(ctx, letter)
	if err != nil {
		return err
	}
	b.logger.InfoContext(ctx, "message dead-lettered", "message", msg.MessageId, "letter", aws.ToString(out.MessageId))
	return nil
}

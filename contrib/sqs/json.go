package sqstx

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// systemPrefix cannot collide with a message attribute, because SQS reserves it.
const systemPrefix = "AWS."

// JSON returns a Handler that decodes the body into an M. It removes SNS and EventBridge envelopes unless M describes the
// envelope. A body that cannot be decoded is dead-lettered. JSON panics if handle is nil.
//
// The message's [txidem.Headers] are its message attributes, those in an SNS envelope, and its id and system attributes with
// the prefix "AWS.", such as "AWS.MessageId" and "AWS.MessageGroupId".
func JSON[M any](handle func(context.Context, M) error) Handler {
	return consume.JSON("sqstx", open, handle)
}

func open(msg types.Message) ([]byte, txidem.Headers, error) {
	headers := txidem.Headers{systemPrefix + "MessageId": {aws.ToString(msg.MessageId)}}
	for name, value := range msg.Attributes {
		headers.Set(systemPrefix+name, value)
	}
	for name, value := range msg.MessageAttributes {
		headers.Set(name, attributeText(value))
	}
	return []byte(aws.ToString(msg.Body)), headers, nil
}

func attributeText(value types.MessageAttributeValue) string {
	return aws.ToString(value.StringValue) + string(value.BinaryValue) // only one is set
}

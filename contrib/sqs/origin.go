package sqstx

import (
	"net/url"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// attributeOrigin holds, as a query string, what SQS replaces when a message is sent again. A handler may take its message
// id or time from these, and would repeat a committed effect if they changed on the way through the dead-letter queue.
const attributeOrigin = "Txidem-Origin"

// The keys of attributeOrigin, besides replacedAttributes.
const (
	originID   = "MessageId"
	originBody = "MD5OfBody"
)

var replacedAttributes = []string{deduplicationID, sentTimestamp}

func encodeOrigin(msg types.Message) string {
	origin := url.Values{originID: {aws.ToString(msg.MessageId)}, originBody: {aws.ToString(msg.MD5OfBody)}}
	for _, name := range replacedAttributes {
		if value, ok := msg.Attributes[name]; ok {
			origin.Set(name, value)
		}
	}
	return origin.Encode()
}

// decodeOrigin ignores an attribute that was copied to a message with another body, which would be dropped as a duplicate.
func decodeOrigin(msg types.Message) (url.Values, bool) {
	origin, err := url.ParseQuery(aws.ToString(msg.MessageAttributes[attributeOrigin].StringValue))
	return origin, err == nil && origin.Get(originID) != "" && origin.Get(originBody) == aws.ToString(msg.MD5OfBody)
}

// restoreOrigin gives a former dead letter its first identity. It removes the attribute, so that a handler cannot forward it.
func restoreOrigin(msg *types.Message) {
	origin, ok := decodeOrigin(*msg)
	delete(msg.MessageAttributes, attributeOrigin)
	if !ok {
		return
	}
	msg.MessageId = aws.String(origin.Get(originID))
	for _, name := range replacedAttributes {
		if origin.Has(name) {
			msg.Attributes[name] = origin.Get(name)
		}
	}
}

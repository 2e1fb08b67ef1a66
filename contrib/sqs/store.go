package sqstx

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The properties of a letter in a DeadLetterStore. Any other is a system attribute. Stored letters outlive releases, so names and
// formats must not change.
const (
	propertyID            = "MessageId"
	propertyBodyMD5       = "MD5OfBody"
	propertyAttributesMD5 = "MD5OfMessageAttributes"
	dataTypePrefix        = "DataType." // followed by the name of a message attribute whose type is not stringType
)

const (
	stringType = "String"
	binaryType = "Binary" // a custom type, such as "Binary.png", has it as a prefix
)

var errNoMessageID = txidem.Permanent(errors.New(`sqstx: rebuild the message: the property "` + propertyID +
	`" is missing: store the letter with the properties in the README`))

// letterSource is the queue's ARN, which is the same through every endpoint. Only a server that reports none gets the URL.
func (c *consumer) letterSource() string { return cmp.Or(c.source.arn, c.queue) }

// Letter returns the message as the handler receives it, without its receipt handle and receive count.
func (m *message) Letter(context.Context) (deadletter.Letter, error) {
	msg := m.original()
	l := deadletter.Letter{Source: m.letterSource(), Ref: aws.ToString(msg.MessageId), Body: []byte(aws.ToString(msg.Body))}
	properties := map[string]string{}
	maps.Copy(properties, msg.Attributes)
	delete(properties, receiveCount)
	for name, value := range propertyFields(&msg) {
		if *value != nil {
			properties[name] = **value
		}
	}
	for _, name := range slices.Sorted(maps.Keys(msg.MessageAttributes)) {
		value := msg.MessageAttributes[name]
		l.Headers = append(l.Headers, deadletter.Field{Name: name, Value: []byte(attributeText(value))})
		if dataType := aws.ToString(value.DataType); dataType != stringType {
			properties[dataTypePrefix+name] = dataType
		}
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		l.Properties = append(l.Properties, deadletter.Field{Name: name, Value: []byte(properties[name])})
	}
	return l, nil
}

// propertyFields returns the fields of msg that are stored as properties, by name.
func propertyFields(msg *types.Message) map[string]**string {
	return map[string]**string{
		propertyID: &msg.MessageId, propertyBodyMD5: &msg.MD5OfBody, propertyAttributesMD5: &msg.MD5OfMessageAttributes,
	}
}

// retryLetter rejects a letter without a MessageId: an id derived from an empty one would be shared with other such letters.
func (c *consumer) retryLetter(ctx context.Context, l deadletter.Letter) error {
	msg := types.Message{
		Body: aws.String(string(l.Body)), ReceiptHandle: aws.String(""),
		Attributes: map[string]string{receiveCount: strconv.Itoa(l.Attempts + 1)}, MessageAttributes: attributesOf(l),
	}
	fields := propertyFields(&msg)
	for _, p := range l.Properties {
		if field, ok := fields[p.Name]; ok {
			*field = aws.String(string(p.Value))
		} else if !strings.HasPrefix(p.Name, dataTypePrefix) {
			msg.Attributes[p.Name] = string(p.Value)
		}
	}
	if aws.ToString(msg.MessageId) == "" {
		return errNoMessageID
	}
	return c.handle(ctx, msg)
}

func attributesOf(l deadletter.Letter) map[string]types.MessageAttributeValue {
	if len(l.Headers) == 0 {
		return nil
	}
	attributes := map[string]types.MessageAttributeValue{}
	for _, h := range l.Headers {
		dataType := cmp.Or(string(l.Properties.Get(dataTypePrefix+h.Name)), stringType)
		if strings.HasPrefix(dataType, binaryType) {
			attributes[h.Name] = types.MessageAttributeValue{DataType: &dataType, BinaryValue: h.Value}
		} else {
			attributes[h.Name] = types.MessageAttributeValue{DataType: &dataType, StringValue: aws.String(string(h.Value))}
		}
	}
	return attributes
}

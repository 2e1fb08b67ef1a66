package sqstx

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/internal/handlertx"
)

// System attributes.
const (
	receiveCount     = string(types.MessageSystemAttributeNameApproximateReceiveCount)
	deadLetterSource = string(types.MessageSystemAttributeNameDeadLetterQueueSourceArn)
	deduplicationID  = string(types.MessageSystemAttributeNameMessageDeduplicationId)
	groupID          = string(types.MessageSystemAttributeNameMessageGroupId)
	sentTimestamp    = string(types.MessageSystemAttributeNameSentTimestamp)
	traceHeader      = string(types.MessageSystemAttributeNameAWSTraceHeader)
)

// message is one delivery. It implements consume.Message and consume.Storable.
type message struct {
	*lane
	raw      types.Message // never modified
	received time.Time
	endedTx  bool // the handler may have committed part of its work, so a redelivery would be deleted as a duplicate
}

func (m *message) receipt() consume.Receipt {
	attempt, err := strconv.Atoi(m.raw.Attributes[receiveCount])
	if err != nil || m.moved() {
		attempt = 1
	}
	attrs := []slog.Attr{m.idAttr(), slog.String("deadLetter", m.deadLetter)}
	if m.deadLetter == "" {
		attrs = attrs[:1]
	}
	return consume.Receipt{Attempt: attempt, Attrs: attrs}
}

func (m *message) idAttr() slog.Attr { return slog.String("message", aws.ToString(m.raw.MessageId)) }

// moved reports whether another queue's redrive policy moved the message here. Its receive count then includes an unknown
// number of deliveries from that queue, so its attempts are counted in this process.
func (m *message) moved() bool {
	from := m.raw.Attributes[deadLetterSource]
	return from != "" && from != m.source.arn
}

// Handle passes the handler its own copy of the message.
func (m *message) Handle(ctx context.Context) error {
	err := m.handle(ctx, m.original())
	m.endedTx = errors.Is(err, handlertx.ErrEnded)
	return err
}

// original returns a copy of the message with its first identity.
func (m *message) original() types.Message {
	msg := clone(m.raw)
	restoreOrigin(&msg)
	return msg
}

func clone(msg types.Message) types.Message {
	detach(&msg.Body, &msg.MessageId, &msg.ReceiptHandle, &msg.MD5OfBody, &msg.MD5OfMessageAttributes)
	msg.Attributes, msg.MessageAttributes = maps.Clone(msg.Attributes), maps.Clone(msg.MessageAttributes)
	for name, value := range msg.MessageAttributes {
		detach(&value.DataType, &value.StringValue)
		value.BinaryValue = bytes.Clone(value.BinaryValue)
		msg.MessageAttributes[name] = value
	}
	return msg
}

// detach points each field at a copy of its string.
func detach(fields ...**string) {
	for _, field := range fields {
		if *field != nil {
			*field = aws.String(**field)
		}
	}
}

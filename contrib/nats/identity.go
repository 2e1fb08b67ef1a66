package natstx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A dead letter cannot keep its message's Nats-Msg-Id. The dead-letter stream would drop a second failure, or another stream's
// message with that id, as a duplicate, and the source would drop a letter that is sent back within its duplicate window. So a
// letter has an id of its own, and the original is restored on receipt.

// letterIDFormat has the stream, consumer, sequence and timestamp of the failed message. Every release's ids start with it.
const letterIDFormat = "txidem %s %s %d %d"

// letterID is the same in every delivery of the message, unless the consumer is re-created.
func (m *message) letterID() string {
	return fmt.Sprintf(letterIDFormat+" %d",
		m.meta.Stream, m.meta.Consumer, m.meta.Sequence.Stream, m.meta.Timestamp.UnixNano(), m.from.Created.UnixNano())
}

// origin is the message that a letter's id refers to.
type origin struct {
	stream, consumer string
	sequence         uint64
	unixNano         int64
}

func parseLetterID(id string) (o origin, ok bool) {
	if !strings.HasPrefix(id, "txidem ") {
		return o, false
	}
	_, err := fmt.Sscanf(id, letterIDFormat, &o.stream, &o.consumer, &o.sequence, &o.unixNano)
	return o, err == nil
}

// originalID returns the Nats-Msg-Id that a message had before it was dead-lettered. An id that a publisher has set since takes
// precedence. Without any, HeaderMsgID counts only on the original subject: a handler may have copied it to other messages.
func originalID(stored nats.Header, subject string) string {
	id := stored.Get(jetstream.MsgIDHeader)
	if _, isLetter := parseLetterID(id); isLetter || id == "" && stored.Get(HeaderSubject) == subject {
		id = stored.Get(HeaderMsgID)
	}
	return cmp.Or(id, stored.Get(escapedID))
}

func setID(header nats.Header, id string) {
	switch id {
	case header.Get(jetstream.MsgIDHeader):
	case "":
		header.Del(jetstream.MsgIDHeader)
	default:
		header.Set(jetstream.MsgIDHeader, id)
	}
}

// handlerHeaders returns the headers for an attempt. A program that archives dead letters or sends them back needs them as
// they are stored; it shares neither the stream, the subject nor the consumer name with the failure.
func (m *message) handlerHeaders(ctx context.Context) (nats.Header, error) {
	stored := m.msg.Headers()
	o, isLetter := parseLetterID(stored.Get(jetstream.MsgIDHeader))
	if isLetter && o.stream != m.meta.Stream && o.consumer != m.meta.Consumer && stored.Get(HeaderSubject) != m.msg.Subject() {
		return clone(stored), nil
	}
	return m.originalHeaders(ctx)
}

// originalHeaders returns the headers that the message was first published with.
func (m *message) originalHeaders(ctx context.Context) (nats.Header, error) {
	header := restore(m.msg.Headers(), m.msg.Subject())
	id, err := m.traceID(ctx, header.Get(jetstream.MsgIDHeader))
	switch {
	case err == nil:
		setID(header, id)
	case errors.Is(err, jetstream.ErrMsgNotFound), forbidden(err):
		m.warn(ctx, "original Nats-Msg-Id not recovered; using the id of an earlier dead letter", slog.Any("error", err))
	default:
		return nil, fmt.Errorf("natstx: look up the original Nats-Msg-Id: %w", err)
	}
	return header, nil
}

// traceID follows letter ids back through the source stream. When a message failed a second time, earlier releases replaced
// HeaderMsgID with the id of its first letter.
func (m *message) traceID(ctx context.Context, id string) (string, error) {
	for before := m.meta.Sequence.Stream; ; {
		o, isLetter := parseLetterID(id)
		if !isLetter {
			return id, nil
		}
		if o.stream != m.meta.Stream || o.sequence == 0 || o.sequence >= before {
			return "", jetstream.ErrMsgNotFound
		}
		earlier, err := o.read(ctx, m.api)
		if err != nil {
			return "", err
		}
		id, before = originalID(earlier.Header, earlier.Subject), o.sequence
	}
}

func (o origin) read(ctx context.Context, api *client) (*jetstream.RawStreamMsg, error) {
	stream, err := api.stream(ctx, o.stream)
	if err != nil {
		return nil, err
	}
	msg, err := request(ctx, api, ".GET."+o.stream, func(ctx context.Context) (*jetstream.RawStreamMsg, error) {
		return stream.GetMsg(ctx, o.sequence)
	})
	if err == nil && msg.Time.UnixNano() != o.unixNano {
		return nil, jetstream.ErrMsgNotFound // the stream was re-created
	}
	return msg, err
}

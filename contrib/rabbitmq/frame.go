package rabbitmqtx

import (
	"encoding/binary"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A message's properties and headers must fit into one frame. The broker adds headers without checking that, and the client
// closes the connection on an oversized frame, so such a message would be redelivered until the delivery limit drops it.
const (
	frameOverhead = 8 + 14 + 10 // the framing, the content header, and the properties of fixed size
	counterSpace  = 2 * 26      // x-delivery-count and x-acquired-count
	deathSpace    = 512         // x-death, x-first-death-* and x-last-death-*, without the source queue's name
	deathNames    = 4           // how often those contain the name
)

// frameSize is a connection's negotiated frame_max. Zero means unlimited.
type frameSize int

// excess returns by how many bytes a delivery of msg would be too large, if the broker adds extra bytes.
func (f frameSize) excess(msg amqp.Publishing, extra int) int {
	if f == 0 {
		return 0
	}
	size := frameOverhead + counterSpace + extra + fieldSize(msg.Headers)
	for _, property := range []string{
		msg.ContentType, msg.ContentEncoding, msg.CorrelationId, msg.ReplyTo, msg.MessageId, msg.Type, msg.AppId,
	} {
		size += 1 + len(property)
	}
	return max(size-int(f), 0)
}

// fitsDelayed reports whether msg can be delivered after it has passed through a delay queue of source.
func (f frameSize) fitsDelayed(msg amqp.Publishing, source string) bool {
	return f.excess(msg, deathSpace+deathNames*len(source)) == 0
}

// trim shortens the reason of a dead letter, and then removes added headers, until it fits. The original headers stay.
func (f frameSize) trim(letter amqp.Publishing) {
	reason, _ := letter.Headers[HeaderError].(string)
	letter.Headers[HeaderError] = strings.ToValidUTF8(reason[:max(len(reason)-f.excess(letter, 0), 0)], "")
	for _, name := range []string{HeaderExpiration, HeaderUserID, HeaderQueue, HeaderError, HeaderExchange, HeaderRoutingKey} {
		if f.excess(letter, 0) > 0 {
			delete(letter.Headers, name)
		}
	}
}

// fieldSize returns the encoded size of a value, without its type tag.
func fieldSize(field any) int {
	size := 4 // the length prefix
	switch v := field.(type) {
	case string:
		size += len(v)
	case []byte:
		size += len(v)
	case []any:
		for _, element := range v {
			size += 1 + fieldSize(element)
		}
	case amqp.Table:
		for name, value := range v {
			size += 1 + len(name) + 1 + fieldSize(value)
		}
	case nil:
		size = 0
	case time.Time:
		size = 8
	default:
		size = binary.Size(v)
	}
	return size
}

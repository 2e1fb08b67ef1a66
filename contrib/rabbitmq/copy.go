package rabbitmqtx

import (
	"cmp"
	"maps"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// The headers that are added to a retried or dead-lettered message.
const (
	HeaderExchange   = "txidem-exchange"    // the original exchange
	HeaderRoutingKey = "txidem-routing-key" // the original routing key
	HeaderUserID     = "txidem-user-id"     // the original user-id property; the broker does not validate this header
	HeaderExpiration = "txidem-expiration"  // the original expiration property
	HeaderTries      = "txidem-tries"       // the attempts that have counted; absent from dead letters
	HeaderError      = "txidem-error"       // why the message was dead-lettered
	HeaderQueue      = "txidem-queue"       // the queue from which it was consumed
)

// headerDeliveryMode has the original mode of a retry that was not persistent. It is added only with a DeadLetterStore, whose
// letter must be the same before and after a retry.
const headerDeliveryMode = "txidem-delivery-mode"

// The headers in which a quorum queue counts deliveries.
const (
	deliveryCount = "x-delivery-count"
	acquiredCount = "x-acquired-count"
)

// isBrokers reports whether the broker writes or interprets a header. CC and BCC would route the message to other queues too,
// and x-death can make the broker drop a retry as a dead-letter cycle.
func isBrokers(header string) bool {
	switch header {
	case "CC", "BCC", "x-death", deliveryCount, acquiredCount:
		return true
	default:
		return strings.HasPrefix(header, "x-first-death-") || strings.HasPrefix(header, "x-last-death-")
	}
}

// copyOf returns the message for republishing. It has no expiration, which would discard it, and no user id, which only that
// user may set.
func copyOf(msg amqp.Delivery) amqp.Publishing {
	headers := amqp.Table{}
	maps.Copy(headers, msg.Headers)
	maps.DeleteFunc(headers, func(name string, _ any) bool { return isBrokers(name) })
	headers[HeaderExchange], headers[HeaderRoutingKey] = msg.Exchange, msg.RoutingKey
	if msg.UserId != "" {
		headers[HeaderUserID] = msg.UserId
	}
	if msg.Expiration != "" {
		headers[HeaderExpiration] = msg.Expiration
	}
	return amqp.Publishing{
		Headers:         headers,
		ContentType:     msg.ContentType,
		ContentEncoding: msg.ContentEncoding,
		DeliveryMode:    amqp.Persistent,
		Priority:        msg.Priority,
		CorrelationId:   msg.CorrelationId,
		ReplyTo:         msg.ReplyTo,
		MessageId:       msg.MessageId,
		Timestamp:       msg.Timestamp,
		Type:            msg.Type,
		AppId:           msg.AppId,
		Body:            msg.Body,
	}
}

// restore returns a message from the queue with its original route, and whether it was republished for this queue. Handlers often
// copy headers to the messages that they publish, so restore ignores those of another queue, and removes the route from its own.
func restore(msg amqp.Delivery, queue string) (_ amqp.Delivery, own bool) {
	key, ok := msg.Headers[HeaderRoutingKey].(string)
	if !ok {
		return msg, false
	}
	expiredIn, _ := msg.Headers["x-first-death-queue"].(string)
	own = msg.Headers[HeaderQueue] == queue || msg.Exchange == "" && isDelayQueue(queue, expiredIn)
	deadLetter := msg.Exchange == "" && msg.Headers[HeaderError] != nil // queue is a dead-letter queue
	if own || deadLetter {
		msg.RoutingKey = key
		msg.Exchange, _ = msg.Headers[HeaderExchange].(string)
	}
	if !own {
		return msg, false
	}
	if from := msg.Headers[HeaderQueue]; from == nil || from == queue { // otherwise they describe a dead letter being read
		delete(msg.Headers, HeaderExchange)
		delete(msg.Headers, HeaderRoutingKey)
	}
	if mode, ok := msg.Headers[headerDeliveryMode].(int16); ok {
		msg.DeliveryMode = uint8(mode) //nolint:gosec // written from a uint8
		delete(msg.Headers, headerDeliveryMode)
	}
	return msg, true
}

// unacked returns how often a quorum queue has delivered the message before; since RabbitMQ 4.3 that is x-acquired-count.
// A classic queue does not count, and marks all messages as redelivered after a broker crash.
func unacked(msg amqp.Delivery) int {
	if !msg.Redelivered {
		return 0
	}
	return cmp.Or(count(msg.Headers[acquiredCount]), count(msg.Headers[deliveryCount]))
}

// count reads a counter, limited so that sums cannot overflow.
func count(field any) int {
	n, _ := field.(int64)
	return int(min(max(n, 0), 1<<29))
}

package rabbitmqtx

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Handler processes a message and returns nil to have it acked. txidem.Wrap, WrapPipeline and WrapLease return one for
// amqp.Delivery, and [JSON] for your own type. It may modify the delivery, but cannot ack or reject it.
type Handler func(context.Context, amqp.Delivery) error

// JSON returns a Handler that decodes the body and calls handle. An undecodable message is dead-lettered. It panics when
// handle is nil.
//
// [txidem.HeadersFrom] and [txidem.HeaderReader] get the headers as text, without nested tables. They also get the properties
// message-id and correlation-id, unless a header has that name.
func JSON[M any](handle func(context.Context, M) error) Handler {
	return consume.JSON(packageName, func(msg amqp.Delivery) ([]byte, txidem.Headers, error) {
		return msg.Body, textHeaders(msg), nil
	}, handle)
}

func textHeaders(msg amqp.Delivery) txidem.Headers {
	headers := txidem.Headers{}
	for name, field := range msg.Headers {
		if values := fieldText(field); values != nil {
			headers[name] = values
		}
	}
	for name, value := range map[string]string{"message-id": msg.MessageId, "correlation-id": msg.CorrelationId} {
		if value != "" && headers.Get(name) == "" {
			headers.Set(name, value)
		}
	}
	return headers
}

func fieldText(field any) (values []string) {
	switch v := field.(type) {
	case nil, amqp.Table:
		return nil
	case []any:
		for _, element := range v {
			values = append(values, fieldText(element)...)
		}
		return values
	case []byte:
		return []string{string(v)}
	case time.Time:
		return []string{v.UTC().Format(time.RFC3339)}
	case amqp.Decimal:
		return []string{fmt.Sprintf(decimalFormat, v.Value, v.Scale)}
	default:
		return []string{fmt.Sprint(v)}
	}
}

// isolated returns a deep copy for the handler. It cannot be acked, because that would precede the commit.
func isolated(msg amqp.Delivery) amqp.Delivery {
	msg.Acknowledger, msg.Body, msg.Headers = nil, bytes.Clone(msg.Body), cloneTable(msg.Headers)
	return msg
}

func cloneTable(table amqp.Table) amqp.Table {
	clone := maps.Clone(table)
	for name, field := range table {
		clone[name] = cloneField(field)
	}
	return clone
}

func cloneField(field any) any {
	switch v := field.(type) {
	case amqp.Table:
		return cloneTable(v)
	case []byte:
		return bytes.Clone(v)
	case []any:
		clone := slices.Clone(v)
		for i, element := range v {
			clone[i] = cloneField(element)
		}
		return clone
	default:
		return v
	}
}

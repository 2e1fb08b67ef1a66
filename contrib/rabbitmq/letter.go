package rabbitmqtx

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/txidem/deadletter"
)

// typePrefix, followed by the name of a header that is not a string, is the property with that header's type.
const typePrefix = "type."

// property connects a property of a letter to a field of a message. Stored letters outlive releases, so names and formats must not
// change.
type property struct {
	name     string
	required bool // it is stored even if it is empty
	text     string
	set      func(text string) error
}

func propertiesOf(msg *amqp.Delivery) []property {
	return []property{
		bind("exchange", &msg.Exchange).require(), bind("routing-key", &msg.RoutingKey).require(),
		bind("content-type", &msg.ContentType), bind("content-encoding", &msg.ContentEncoding),
		bind("delivery-mode", &msg.DeliveryMode), bind("priority", &msg.Priority),
		bind("correlation-id", &msg.CorrelationId), bind("reply-to", &msg.ReplyTo), bind("expiration", &msg.Expiration),
		bind("message-id", &msg.MessageId), bind("timestamp", &msg.Timestamp), bind("type", &msg.Type),
		bind("user-id", &msg.UserId), bind("app-id", &msg.AppId),
	}
}

// bind leaves the text empty if the field is zero, which is how the client reports an absent property.
func bind[T string | uint8 | time.Time](name string, field *T) property {
	var zero T
	fieldType, text := formatScalar(*field)
	if *field == zero {
		text = ""
	}
	return property{name: name, text: text, set: func(text string) error {
		value, err := parseScalar(fieldType, text)
		*field, _ = value.(T)
		return err
	}}
}

func (p property) require() property {
	p.required = true
	return p
}

func letterOf(msg amqp.Delivery) (deadletter.Letter, error) {
	l := deadletter.Letter{Body: msg.Body}
	for _, p := range propertiesOf(&msg) {
		if p.required || p.text != "" {
			l.Properties = append(l.Properties, deadletter.Field{Name: p.name, Value: []byte(p.text)})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(msg.Headers)) {
		fieldType, text, err := formatHeader(msg.Headers[name])
		if err != nil {
			return l, fmt.Errorf("the header %q: %w", name, err)
		}
		l.Headers = append(l.Headers, deadletter.Field{Name: name, Value: []byte(text)})
		if fieldType != typeString {
			l.Properties = append(l.Properties, deadletter.Field{Name: typePrefix + name, Value: []byte(fieldType)})
		}
	}
	return l, nil
}

// deliveryOf reverses letterOf. The result has no Acknowledger, so it cannot be acked. It rejects a letter without a route,
// whose other properties are probably missing too: an id derived from them could be another message's.
func deliveryOf(l deadletter.Letter) (msg amqp.Delivery, err error) {
	msg = amqp.Delivery{Body: l.Body, Headers: amqp.Table{}, Redelivered: true}
	stored := make(map[string]string, len(l.Properties))
	for _, f := range l.Properties {
		stored[f.Name] = string(f.Value)
	}
	for _, p := range propertiesOf(&msg) {
		if text, ok := stored[p.name]; ok {
			if err := p.set(text); err != nil {
				return msg, fmt.Errorf("the property %q: %w", p.name, err)
			}
		} else if p.required {
			return msg, fmt.Errorf("the property %q is missing", p.name)
		}
	}
	for _, h := range l.Headers {
		if msg.Headers[h.Name], err = parseHeader(cmp.Or(stored[typePrefix+h.Name], typeString), string(h.Value)); err != nil {
			return msg, fmt.Errorf("the header %q: %w", h.Name, err)
		}
	}
	return msg, nil
}

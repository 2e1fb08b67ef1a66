package watermilltx

import (
	"bytes"
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Handler makes a handler for Router.AddConsumerHandler from what Wrap and the other wrappers of package txidem return. It
// passes the message's context on, and a copy of the message: an Ack of the handler's own, before COMMIT, is without effect.
// [txidem.HeadersFrom] returns the metadata.
//
// There is none for handlers that return messages. The router publishes those after COMMIT: when that fails, or the process
// ends before it, the redelivery is a duplicate, whose handler is not called, and they are lost. Publish in the transaction
// instead, as the package's example does.
func Handler(handle func(context.Context, *message.Message) error) message.NoPublishHandlerFunc {
	return func(msg *message.Message) error {
		clone := msg.CopyWithContext()
		clone.Payload = bytes.Clone(msg.Payload)
		return handle(txidem.ContextWithHeaders(msg.Context(), headersOf(msg)), clone)
	}
}

// JSON is [Handler] for a message type of yours, decoded from a JSON payload. An undecodable payload is a permanent error.
// A [txidem.HeaderReader] receives the metadata. JSON panics when handle is nil.
func JSON[M any](handle func(context.Context, M) error) message.NoPublishHandlerFunc {
	decode := consume.JSON("watermilltx", func(msg *message.Message) ([]byte, txidem.Headers, error) {
		return bytes.Clone(msg.Payload), headersOf(msg), nil
	}, handle)
	return func(msg *message.Message) error { return decode(msg.Context(), msg) }
}

func headersOf(msg *message.Message) txidem.Headers {
	headers := make(txidem.Headers, len(msg.Metadata))
	for name, value := range msg.Metadata {
		headers.Set(name, value)
	}
	return headers
}

// UUID returns the message's UUID. It is an id function for producers that use Watermill and keep the UUID when they
// publish a message again.
//
// Other producers' messages usually have an empty UUID, and run unguarded unless [txidem.Config.RequireID] is set. Use
// [JSON] to take their id from the body or a header.
func UUID(msg *message.Message) string { return msg.UUID }

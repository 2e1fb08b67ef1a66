package watermilltx

import (
	"bytes"
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Handler adapts the result of [txidem.Wrap], or of another wrapper, for Router.AddConsumerHandler. handle receives the
// message's context and a clone of the message, so calling Ack on it before COMMIT has no effect. [txidem.HeadersFrom]
// returns the metadata.
//
// Handlers that return messages are not supported. The router publishes those after COMMIT, so a failure or crash at that
// point would lose them: the redelivery is skipped as a duplicate. Publish in the transaction instead, as the package
// example does.
func Handler(handle func(context.Context, *message.Message) error) message.NoPublishHandlerFunc {
	return func(msg *message.Message) error {
		clone := msg.CopyWithContext()
		clone.Payload = bytes.Clone(msg.Payload)
		return handle(txidem.ContextWithHeaders(msg.Context(), headersOf(msg)), clone)
	}
}

// JSON is [Handler] for your own message type, decoded from a JSON payload. An undecodable payload is a permanent error.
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

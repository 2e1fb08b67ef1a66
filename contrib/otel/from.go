package txidemotel

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/txidem/txidem-go/txidem"
)

// origin is where the messages of the next delivery come from.
type origin struct {
	links      []trace.Link
	attributes []attribute.KeyValue
}

// originOf returns what From has noted, or finds the producer that the program has extracted itself.
func originOf(ctx context.Context) origin {
	if from, _ := ctx.Value(deliveryKey{}).(*origin); from != nil {
		return *from
	}
	if producer := trace.SpanContextFromContext(ctx); producer.IsRemote() {
		return origin{links: []trace.Link{{SpanContext: producer}}}
	}
	return origin{}
}

// fromHeaders applies From to the headers that an adapter put in ctx. It does nothing inside a delivery, or if the program
// has named the producer itself.
func (t *Telemetry) fromHeaders(ctx context.Context) context.Context {
	headers := txidem.HeadersFrom(ctx)
	if len(headers) == 0 || ctx.Value(deliveryKey{}) != nil || trace.SpanContextFromContext(ctx).IsRemote() {
		return ctx
	}
	return t.From(ctx, headers)
}

// From extracts the producer's trace context from a message's headers, and returns the context to deliver it with. For a
// batch, pass the headers of every message.
//
//	err := handle(telemetry.From(ctx, propagation.MapCarrier(m.Headers)), m)
//
// The delivery span links to the producer's span. It also becomes a child of that span, unless ctx already has a span or
// there are several messages. Headers in which [Config.Propagator] finds no trace context add no link.
//
// From is not needed when ctx has [txidem.HeadersFrom], as it does in the JSON handlers of the broker adapters.
func (t *Telemetry) From(ctx context.Context, headers ...propagation.TextMapCarrier) context.Context {
	around := trace.SpanFromContext(ctx)
	from := &origin{}
	for _, h := range headers {
		sent := t.propagator.Extract(trace.ContextWithSpan(ctx, nil), h)
		if producer := trace.SpanContextFromContext(sent); producer.IsValid() {
			from.links = append(from.links, trace.Link{SpanContext: producer})
		}
		if len(headers) == 1 {
			ctx = sent // with its baggage
		}
	}
	if around.SpanContext().IsValid() {
		ctx = trace.ContextWithSpan(ctx, around)
	}
	return context.WithValue(ctx, deliveryKey{}, from)
}

// FromTraceID is like [Telemetry.From] for a message that carries only a trace id, such as an envelope's TraceID. The id is
// recorded as messaging.message.conversation_id. If it is a UUID or 32 hexadecimal digits, the delivery span also links to
// that trace.
func FromTraceID(ctx context.Context, id string) context.Context {
	from := &origin{}
	if id != "" {
		from.attributes = append(from.attributes, semconv.MessagingMessageConversationID(text(id)))
	}
	if traceID, err := trace.TraceIDFromHex(strings.ToLower(strings.ReplaceAll(id, "-", ""))); err == nil {
		spanID := trace.SpanID(traceID[8:]) // a link needs one, and nobody knows that of the producer
		from.links = []trace.Link{{SpanContext: trace.NewSpanContext(trace.SpanContextConfig{
			TraceID: traceID, SpanID: spanID, Remote: true,
		})}}
	}
	return context.WithValue(ctx, deliveryKey{}, from)
}

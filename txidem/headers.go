package txidem

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// Headers are a message's headers or attributes at its broker. They implement OpenTelemetry's TextMapCarrier. Like any map,
// they must not be modified concurrently.
type Headers map[string][]string

// Get returns the first value of a header, or "". An exact match of the name wins over one in another letter case.
func (h Headers) Get(name string) string {
	if values := h[name]; len(values) > 0 {
		return values[0]
	}
	for _, key := range h.Keys() {
		if strings.EqualFold(key, name) && len(h[key]) > 0 {
			return h[key][0]
		}
	}
	return ""
}

// Set replaces the values of a header. The message at the broker does not change.
func (h Headers) Set(name, value string) { h[name] = []string{value} }

// Keys returns the names of the headers, sorted.
func (h Headers) Keys() []string { return slices.Sorted(maps.Keys(h)) }

// HeaderReader is a message type that takes something from the headers, such as its id. The JSON functions of the broker
// adapters call ReadHeaders after decoding the body. Declare it on the pointer:
//
//	func (c *Charge) ReadHeaders(h txidem.Headers) { c.ID = h.Get("Message-Id") }
//
// Set [Config.RequireID] too, or a message without the header runs unguarded.
type HeaderReader interface {
	ReadHeaders(h Headers)
}

type headersKey struct{}

// ContextWithHeaders returns a context for [HeadersFrom]. The JSON functions of the broker adapters call it.
func ContextWithHeaders(ctx context.Context, h Headers) context.Context {
	return context.WithValue(ctx, headersKey{}, h)
}

// HeadersFrom returns the headers of the message being handled, or nil. A batch has none: use [HeaderReader].
func HeadersFrom(ctx context.Context) Headers {
	h, _ := ctx.Value(headersKey{}).(Headers)
	return h
}

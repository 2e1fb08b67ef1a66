package txidem

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// This file declares the types that the broker adapters in contrib share.

// ConsumerObserver receives the events of a broker adapter. Package contrib/otel has one that records metrics. It is called
// concurrently and must not block. A panic in it is ignored.
type ConsumerObserver interface {
	ObserveConsumer(ctx context.Context, e ConsumerEvent)
}

// ConsumerInfo describes one running consumer. All events of one call of Consume have the same pointer.
type ConsumerInfo struct {
	Broker string // "kafka", "nats", "rabbitmq", "redis", "sqs", "river" or "watermill"
	Source string // what is consumed: a queue, or a stream or topics with their group
}

// ConsumerEvent is what a [ConsumerObserver] receives.
type ConsumerEvent struct {
	Consumer *ConsumerInfo
	Kind     ConsumerEventKind
	Cause    Cause // set for ConsumerPaused and MessageDeadLettered
	Err      error // what caused the event, if an error did
}

// ConsumerEventKind says what happened. Later releases may add kinds.
type ConsumerEventKind string

// The kinds of [ConsumerEvent].
const (
	ConsumerStarted     ConsumerEventKind = "started"       // the start-up checks passed
	ConsumerPaused      ConsumerEventKind = "paused"        // repeated if the cause changes
	ConsumerResumed     ConsumerEventKind = "resumed"       // the pause has ended
	ConsumerStopped     ConsumerEventKind = "stopped"       // Consume returns Err, possibly without having started
	MessageRetried      ConsumerEventKind = "retried"       // a failure counted towards GiveUpAfter
	MessageDeadLettered ConsumerEventKind = "dead_lettered" // the dead letter is stored
	DeadLetterFailed    ConsumerEventKind = "dead_letter_failed"
)

// Cause says why a consumer paused or a message was dead-lettered. It is suitable as a metric label.
type Cause string

// The causes of a pause.
const (
	CauseUnavailable Cause = "unavailable" // the database, or a dependency marked with [Unavailable]
	CauseHandler     Cause = "handler"     // consecutive messages failed with [ErrMisuse] or a schema error
	CauseBroker      Cause = "broker"      // messages cannot be fetched
	CauseBacklog     Cause = "backlog"     // too many messages wait in the process
)

// The causes of a dead letter.
const (
	CauseUndecodable Cause = "undecodable" // JSON could not decode the body
	CausePermanent   Cause = "permanent"   // the error is not [Retryable]
	CauseExhausted   Cause = "exhausted"   // GiveUpAfter was reached
)

// Health reports whether consumers are processing messages. Put it in the Config of any number of broker adapters, and call
// Err from a readiness probe. Do not use it for liveness: a paused consumer resumes without a restart.
//
// The zero value is ready to use, and is safe for concurrent use.
type Health struct {
	mu     sync.Mutex
	latest []ConsumerEvent // of each consumer that is running or has failed
}

var errNoConsumer = errors.New("txidem: no consumer is running")

// Err returns nil if at least one consumer is running, none is paused, and none has stopped with an error since its source was
// last started. Otherwise it wraps the causes.
func (h *Health) Err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.latest) == 0 {
		return errNoConsumer
	}
	var problems []error
	for _, e := range h.latest {
		if e.Err != nil {
			problems = append(problems, fmt.Errorf("txidem: %s consumer of %q %s: %w",
				e.Consumer.Broker, e.Consumer.Source, e.Kind, e.Err))
		}
	}
	return errors.Join(problems...)
}

// ObserveConsumer implements [ConsumerObserver].
func (h *Health) ObserveConsumer(_ context.Context, e ConsumerEvent) {
	startOrStop := e.Kind == ConsumerStarted || e.Kind == ConsumerStopped
	if e.Consumer == nil || !startOrStop && e.Kind != ConsumerPaused && e.Kind != ConsumerResumed {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.latest = slices.DeleteFunc(h.latest, func(old ConsumerEvent) bool {
		replaced := startOrStop && old.Kind == ConsumerStopped && *old.Consumer == *e.Consumer
		return old.Consumer == e.Consumer || replaced
	})
	if e.Kind != ConsumerStopped || e.Err != nil {
		h.latest = append(h.latest, e)
	}
}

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

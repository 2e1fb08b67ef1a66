package txidemotel

import (
	"context"
	"errors"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"

	"github.com/txidem/txidem-go/txidem"
)

const (
	brokerKey = attribute.Key("txidem.broker")
	sourceKey = attribute.Key("txidem.source")
	causeKey  = attribute.Key("txidem.cause")
)

var _ txidem.ConsumerObserver = (*Telemetry)(nil)

// consumerMetrics are the instruments for the events of broker adapters.
type consumerMetrics struct {
	paused      metric.Int64UpDownCounter
	retries     metric.Int64Counter
	deadLetters metric.Int64Counter
	unstored    metric.Int64Counter

	mu     sync.Mutex
	pauses map[*txidem.ConsumerInfo]txidem.Cause
}

func newConsumerMetrics(m metric.Meter) (*consumerMetrics, error) {
	c := &consumerMetrics{pauses: map[*txidem.ConsumerInfo]txidem.Cause{}}
	var errs [4]error
	c.paused, errs[0] = m.Int64UpDownCounter("txidem.consumer.paused", metric.WithUnit("{consumer}"),
		metric.WithDescription("Consumers that are paused."))
	c.retries, errs[1] = m.Int64Counter("txidem.consumer.retries", metric.WithUnit("{retry}"),
		metric.WithDescription("Failures that counted against their message and led to a retry."))
	c.deadLetters, errs[2] = m.Int64Counter("txidem.consumer.dead_letters", metric.WithUnit("{message}"),
		metric.WithDescription("Messages that were dead-lettered."))
	c.unstored, errs[3] = m.Int64Counter("txidem.consumer.dead_letter_failures", metric.WithUnit("{failure}"),
		metric.WithDescription("Failed attempts to store a dead letter."))
	return c, errors.Join(errs[:]...)
}

// ObserveConsumer records pauses, retries and dead letters. Set the Observer in an adapter's Config to t.
func (t *Telemetry) ObserveConsumer(ctx context.Context, e txidem.ConsumerEvent) {
	if e.Consumer == nil {
		return
	}
	switch c := t.consumers; e.Kind {
	case txidem.ConsumerStarted:
		c.initialize(ctx, e.Consumer)
	case txidem.ConsumerPaused:
		c.setPause(ctx, e.Consumer, e.Cause)
	case txidem.ConsumerResumed, txidem.ConsumerStopped:
		c.setPause(ctx, e.Consumer, "")
	case txidem.MessageRetried:
		c.retries.Add(ctx, 1, withSource(e.Consumer, semconv.ErrorTypeKey.String(errorType(e.Err))))
	case txidem.MessageDeadLettered:
		c.deadLetters.Add(ctx, 1, withCause(e.Consumer, e.Cause))
	case txidem.DeadLetterFailed:
		c.unstored.Add(ctx, 1, withSource(e.Consumer))
	}
}

// initialize starts series at zero. Prometheus sees no increase in a series that starts at one.
func (c *consumerMetrics) initialize(ctx context.Context, info *txidem.ConsumerInfo) {
	for _, cause := range []txidem.Cause{txidem.CauseUndecodable, txidem.CausePermanent, txidem.CauseExhausted} {
		c.deadLetters.Add(ctx, 0, withCause(info, cause))
	}
	c.unstored.Add(ctx, 0, withSource(info))
	c.paused.Add(ctx, 0, withCause(info, txidem.CauseUnavailable))
}

// setPause replaces the cause of a consumer's pause. An empty cause ends the pause.
func (c *consumerMetrics) setPause(ctx context.Context, info *txidem.ConsumerInfo, cause txidem.Cause) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, paused := c.pauses[info]; paused {
		c.paused.Add(ctx, -1, withCause(info, old))
		delete(c.pauses, info)
	}
	if cause != "" {
		c.paused.Add(ctx, 1, withCause(info, cause))
		c.pauses[info] = cause
	}
}

func withCause(info *txidem.ConsumerInfo, cause txidem.Cause) metric.MeasurementOption {
	return withSource(info, causeKey.String(string(cause)))
}

func withSource(info *txidem.ConsumerInfo, more ...attribute.KeyValue) metric.MeasurementOption {
	return metric.WithAttributes(append(more, brokerKey.String(info.Broker), sourceKey.String(text(info.Source)))...)
}

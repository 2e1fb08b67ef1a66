package txidemotel

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/txidem/txidem-go/txidem"
)

// The attributes that are this package's own.
const (
	consumerKey = attribute.Key("txidem.consumer")
	groupKey    = attribute.Key("txidem.group.size")
	outcomeKey  = attribute.Key("txidem.outcome")
	stepKey     = attribute.Key("txidem.step")
)

// buckets are bounds in seconds. A claim takes about a millisecond, waits five seconds for a copy, and deliveries try again
// for ten, with the defaults of txidem.
var buckets = metric.WithExplicitBucketBoundaries(
	0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60)

type metrics struct {
	deliveries metric.Float64Histogram
	steps      metric.Float64Histogram
	groups     metric.Int64Histogram
	retries    metric.Int64Counter
	sweeps     metric.Int64Counter
	swept      metric.Int64Counter
	sets       *sets
	consumers  *consumerMetrics
	stores     *storeMetrics
}

func newMetrics(m metric.Meter) (made metrics, err error) {
	var errs [8]error
	made.deliveries, errs[0] = m.Float64Histogram("txidem.delivery.duration", metric.WithUnit("s"), buckets,
		metric.WithDescription("Duration of a delivery, including all attempts."))
	made.steps, errs[1] = m.Float64Histogram("txidem.step.duration", metric.WithUnit("s"), buckets,
		metric.WithDescription("Duration of one step of a delivery: claim, handler, commit or resolve."))
	made.retries, errs[2] = m.Int64Counter("txidem.retries", metric.WithUnit("{retry}"),
		metric.WithDescription("Claims retried within a delivery, by the error that caused the retry."))
	made.sweeps, errs[3] = m.Int64Counter("txidem.sweeps", metric.WithUnit("{sweep}"),
		metric.WithDescription("Finished sweeps, by outcome."))
	made.swept, errs[4] = m.Int64Counter("txidem.sweep.records", metric.WithUnit("{record}"),
		metric.WithDescription("Expired records deleted by sweeps."))
	made.consumers, errs[5] = newConsumerMetrics(m)
	made.groups, errs[6] = m.Int64Histogram("txidem.group.size", metric.WithUnit("{message}"),
		metric.WithExplicitBucketBoundaries(1, 2, 4, 8, 16, 32, 64, 128),
		metric.WithDescription("Messages in the transaction of each delivery with GroupBy."))
	made.stores, errs[7] = newStoreMetrics(m)
	made.sets = &sets{made: map[labels]metric.MeasurementOption{}}
	return made, errors.Join(errs[:]...)
}

// labels are the attributes of a measurement. None of them grows with the messages.
type labels struct{ consumer, step, outcome, errorType string }

// sets are the sets of attributes that were needed so far.
type sets struct {
	mu   sync.RWMutex
	made map[labels]metric.MeasurementOption
}

func (s *sets) of(l labels) metric.MeasurementOption {
	s.mu.RLock()
	set, found := s.made[l]
	s.mu.RUnlock()
	if found {
		return set
	}
	attrs := []attribute.KeyValue{consumerKey.String(l.consumer)}
	for _, a := range []attribute.KeyValue{
		stepKey.String(l.step), outcomeKey.String(l.outcome), semconv.ErrorTypeKey.String(l.errorType),
	} {
		if a.Value.AsString() != "" {
			attrs = append(attrs, a)
		}
	}
	set = metric.WithAttributeSet(attribute.NewSet(attrs...))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.made[l] = set
	return set
}

// Observer records the duration and outcome of a delivery. Use it as [txidem.Config.Observer] or with [txidem.WithObserver].
func (t *Telemetry) Observer(ctx context.Context, e txidem.DeliveryEvent) {
	l := labels{consumer: e.Consumer, outcome: e.Outcome.String()}
	switch {
	case e.Err != nil:
		l.outcome, l.errorType = failure(e.Err), errorType(e.Err)
	case e.RememberErr != nil:
		l.errorType = "not_remembered"
		trace.SpanFromContext(ctx).SetAttributes(semconv.ErrorTypeKey.String(l.errorType)) // where its id is
	}
	t.deliveries.Record(ctx, e.Total.Seconds(), t.sets.of(l))
	if e.Group > 0 {
		t.groups.Record(ctx, int64(e.Group), t.sets.of(labels{consumer: e.Consumer}))
	}
}

// failure is the outcome of what has none.
func failure(err error) string {
	switch {
	case errors.Is(err, txidem.ErrInFlight):
		return "in_flight"
	case txidem.Retryable(err):
		return "failed"
	default:
		return "rejected"
	}
}

// measure notes the time of a step.
func (m *metrics) measure(ctx context.Context, s txidem.Step, start time.Time, outcome txidem.Outcome, err error) {
	l := labels{consumer: s.Consumer, step: string(s.Kind), outcome: "done"}
	switch {
	case err != nil:
		l.outcome = failure(err)
	case outcome != 0:
		l.outcome = outcome.String()
	}
	m.steps.Record(ctx, time.Since(start).Seconds(), m.sets.of(l))
}

// Sweeps returns a function for [txidem.SweepOptions.Report] that counts a consumer's sweeps and deleted records. Setting
// Report replaces the default logging of sweep errors; to keep a log, call this function from your own.
func (t *Telemetry) Sweeps(consumer string) func(txidem.SweepResult, error) {
	return func(r txidem.SweepResult, err error) {
		l := labels{consumer: consumer, outcome: "done"}
		switch {
		case err != nil:
			l.outcome, l.errorType = "failed", errorType(err)
		case r.Busy:
			l.outcome = "busy"
		}
		t.sweeps.Add(context.Background(), 1, t.sets.of(l))
		t.swept.Add(context.Background(), r.Deleted, t.sets.of(labels{consumer: consumer}))
	}
}

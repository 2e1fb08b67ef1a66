package main

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/txidem"
)

// telemetry reports the names, units and attributes that dashboards and alerts select by.
func (a app) telemetry(ctx context.Context) {
	reader, spans := metric.NewManualReader(), tracetest.NewSpanRecorder()
	a.emit(ctx, must(txidemotel.New(txidemotel.Config{
		MeterProvider:  metric.NewMeterProvider(metric.WithReader(reader)),
		TracerProvider: trace.NewTracerProvider(trace.WithSpanProcessor(spans)),
	})))

	found := signals{}
	for _, span := range spans.Ended() {
		found.add(fmt.Sprintf("span %q (%s, %s)", span.Name(), span.SpanKind(), span.Status().Code), span.Attributes())
	}
	var collected metricdata.ResourceMetrics
	check(reader.Collect(ctx, &collected))
	for _, scope := range collected.ScopeMetrics {
		for _, m := range scope.Metrics {
			found.addMetric(m)
		}
	}
	for name := range found {
		fact(name).is("present")
	}
}

func (a app) emit(ctx context.Context, t *txidemotel.Telemetry) {
	g := a.guard(func(c *txidem.Config) {
		c.Consumer, c.Observer, c.Tracer = "traced", t.Observer, t.Tracer
		c.Retry = txidem.RetryPolicy{MaxAttempts: 2, MaxTime: time.Minute}
	})
	for _, id := range []string{"a", "a", ""} {
		must(g.Process(ctx, id, succeed))
	}
	fact("traced conflict").is(g.Process(ctx, "b", serializationFailure))
	for name, err := range sentinels {
		t.Observer(ctx, txidem.DeliveryEvent{Consumer: name, Err: err})
	}
	t.Sweeps("traced")(txidem.SweepResult{Deleted: 1}, nil)
	t.Sweeps("traced")(txidem.SweepResult{Busy: true}, nil)
	t.Sweeps("traced")(txidem.SweepResult{}, txidem.ErrNoTable)
}

// signals is a set with one entry per attribute, so that a later version may add attributes.
type signals map[string]bool

func (s signals) add(name string, attributes []attribute.KeyValue) {
	set := attribute.NewSet(attributes...)
	if consumer, ok := set.Value("txidem.consumer"); ok {
		name += " of " + consumer.AsString()
	}
	s[name] = true
	for _, kv := range attributes {
		s[fmt.Sprintf("%s %s=%v", name, kv.Key, kv.Value.AsInterface())] = true
	}
}

func (s signals) addMetric(m metricdata.Metrics) {
	name := fmt.Sprintf("metric %s (%s, %T)", m.Name, m.Unit, m.Data)
	s[name] = true
	switch data := m.Data.(type) {
	case metricdata.Sum[int64]:
		for _, point := range data.DataPoints {
			s.add(name, point.Attributes.ToSlice())
		}
	case metricdata.Histogram[float64]:
		for _, point := range data.DataPoints {
			s.add(name, point.Attributes.ToSlice())
		}
	}
}

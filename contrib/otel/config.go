package txidemotel

import (
	"cmp"
	"fmt"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
)

// scope is the name of the instrumentation.
const scope = "github.com/txidem/txidem-go/contrib/otel"

// Config configures a [Telemetry]. The zero value uses OpenTelemetry's global providers.
type Config struct {
	// TracerProvider creates the spans. Default otel.GetTracerProvider().
	TracerProvider trace.TracerProvider

	// MeterProvider creates the instruments. Default otel.GetMeterProvider().
	MeterProvider metric.MeterProvider

	// Propagator extracts trace context from message headers; see [Telemetry.From]. The default is the global propagator,
	// which extracts nothing until you call otel.SetTextMapPropagator.
	Propagator propagation.TextMapPropagator

	// Attributes are added to every delivery span, but not to metrics. The semantic conventions expect messaging.system,
	// such as "rabbitmq", and messaging.destination.name, which also becomes part of the span name. Default none.
	Attributes []attribute.KeyValue
}

// Telemetry records traces and metrics for any number of guards. It is safe for concurrent use.
type Telemetry struct {
	tracer      trace.Tracer
	propagator  propagation.TextMapPropagator
	attributes  []attribute.KeyValue
	destination string
	metrics
}

// New creates a Telemetry. It returns an error if the MeterProvider cannot create an instrument.
func New(c Config) (*Telemetry, error) {
	meters := cmp.Or(c.MeterProvider, otel.GetMeterProvider())
	m, err := newMetrics(meters.Meter(scope, metric.WithSchemaURL(semconv.SchemaURL)))
	if err != nil {
		return nil, fmt.Errorf("txidemotel: create the instruments: %w", err)
	}
	t := &Telemetry{
		tracer:     cmp.Or(c.TracerProvider, otel.GetTracerProvider()).Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL)),
		propagator: cmp.Or(c.Propagator, otel.GetTextMapPropagator()),
		metrics:    m,
		attributes: append([]attribute.KeyValue{
			semconv.MessagingOperationTypeProcess, semconv.MessagingOperationName("process"),
		}, c.Attributes...),
	}
	for _, a := range c.Attributes {
		if a.Key == semconv.MessagingDestinationNameKey {
			t.destination = a.Value.AsString()
		}
	}
	return t, nil
}

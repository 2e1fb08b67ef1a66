package otel

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/stdout/stdouttrace"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
)

// spanContext is that of a span in the exporter's file.
type spanContext struct{ TraceID, SpanID string }

// span is a span as the exporter writes it.
type span struct {
	Name        string
	SpanKind    trace.SpanKind
	StartTime   time.Time
	SpanContext spanContext
	Parent      spanContext
	Links       []struct{ SpanContext spanContext }
	Attributes  []struct {
		Key   string
		Value struct{ Value any }
	}
	Status struct{ Code string }
}

func (s span) attribute(key string) string {
	for _, a := range s.Attributes {
		if a.Key == key {
			return fmt.Sprint(a.Value.Value)
		}
	}
	return ""
}

// traced is a program whose spans are written to a file.
type traced struct {
	t         *testing.T
	file      string
	provider  *sdktrace.TracerProvider
	telemetry *txidemotel.Telemetry
}

func newTraced(t *testing.T) *traced {
	t.Helper()
	p := &traced{t: t, file: filepath.Join(t.TempDir(), "traces.json")}
	out, err := os.Create(p.file)
	require.NoError(t, err)
	t.Cleanup(func() { _ = out.Close() })
	exporter, err := stdouttrace.New(stdouttrace.WithWriter(out))
	require.NoError(t, err)
	p.provider = sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter))
	t.Cleanup(func() { _ = p.provider.Shutdown(context.WithoutCancel(t.Context())) })
	p.telemetry, err = txidemotel.New(txidemotel.Config{
		TracerProvider: p.provider,
		Propagator:     propagation.TraceContext{},
		Attributes:     []attribute.KeyValue{semconv.MessagingSystemRabbitMQ, semconv.MessagingDestinationName("charges")},
	})
	require.NoError(t, err)
	return p
}

// send makes the producer's span, and returns the headers of its message.
func (p *traced) send() propagation.MapCarrier {
	ctx, span := p.provider.Tracer("shop").Start(p.t.Context(), "send charges", trace.WithSpanKind(trace.SpanKindProducer))
	defer span.End()
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, headers)
	return headers
}

// spans reads what was exported, in the order in which it began.
func (p *traced) spans() []span {
	p.t.Helper()
	require.NoError(p.t, p.provider.ForceFlush(p.t.Context()))
	file, err := os.Open(p.file)
	require.NoError(p.t, err)
	defer file.Close() //nolint:errcheck // it was read
	var spans []span
	for lines := json.NewDecoder(file); ; {
		var s span
		if err := lines.Decode(&s); err == io.EOF {
			break
		}
		require.NoError(p.t, err)
		spans = append(spans, s)
	}
	slices.SortFunc(spans, func(a, b span) int { return a.StartTime.Compare(b.StartTime) })
	return spans
}

// tree writes spans as a tree.
func tree(spans []span) string {
	var b strings.Builder
	var write func(parent, indent string)
	write = func(parent, indent string) {
		for _, s := range spans {
			if s.Parent.SpanID != parent {
				continue
			}
			fmt.Fprintf(&b, "%s%s%s\n", indent, s.Name, notes(s, spans))
			write(s.SpanContext.SpanID, indent+"  ")
		}
	}
	write("0000000000000000", "")
	return b.String()
}

// notes says what is special about a span.
func notes(s span, all []span) string {
	var notes []string
	for _, key := range []string{"txidem.outcome", "error.type"} {
		if value := s.attribute(key); value != "" {
			notes = append(notes, key+"="+value)
		}
	}
	for _, l := range s.Links {
		at := slices.IndexFunc(all, func(s span) bool { return s.SpanContext == l.SpanContext })
		notes = append(notes, "linked to: "+all[at].Name)
	}
	if len(notes) == 0 {
		return ""
	}
	return "  (" + strings.Join(notes, ", ") + ")"
}

//go:build unix

package otel

import (
	"context"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// BenchmarkDelivery is a delivery by Process whose handler inserts one row.
func BenchmarkDelivery(b *testing.B) {
	pool := testdb.New(b).Pool(b)
	b.Run("without", func(b *testing.B) { deliver(b, pool, txidem.Config{}) })
	for _, u := range uses(b) {
		b.Run(u.name, func(b *testing.B) {
			deliver(b, pool, txidem.Config{Observer: u.telemetry.Observer, Tracer: u.telemetry.Tracer})
		})
	}
}

func deliver(b *testing.B, pool *pgxpool.Pool, cfg txidem.Config) {
	b.Helper()
	cfg.Consumer = b.Name()
	guard, err := txidem.New(pool, &cfg)
	require.NoError(b, err)
	insert := func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ('alice', 100)`)
		return err
	}
	b.ReportAllocs()
	for b.Loop() {
		_, err := guard.Process(b.Context(), strconv.FormatInt(time.Now().UnixNano(), 36), insert)
		require.NoError(b, err)
	}
}

// BenchmarkTelemetry is what such a delivery tells a Telemetry, without the delivery. cpu-µs/op is processor time, which
// other programs on the machine disturb less than ns/op.
func BenchmarkTelemetry(b *testing.B) {
	for _, u := range uses(b) {
		b.Run(u.name, func(b *testing.B) {
			b.ReportAllocs()
			start := processorTime(b)
			for b.Loop() {
				tell(b.Context(), u.telemetry)
			}
			b.ReportMetric(float64((processorTime(b)-start).Nanoseconds())/1000/float64(b.N), "cpu-µs/op")
		})
	}
}

// tell is what a delivery by Process tells.
func tell(ctx context.Context, t *txidemotel.Telemetry) {
	s := txidem.Step{Kind: txidem.StepDelivery, Consumer: consumer, ID: "m-1"}
	ctx, end := t.Tracer(ctx, s)
	for _, s.Kind = range []txidem.StepKind{txidem.StepClaim, txidem.StepHandler, txidem.StepCommit} {
		_, end := t.Tracer(ctx, s)
		end(0, nil)
	}
	t.Observer(ctx, txidem.DeliveryEvent{Consumer: consumer, ID: "m-1", Outcome: txidem.Processed})
	end(txidem.Processed, nil)
}

// use is a way to use a Telemetry.
type use struct {
	name      string
	telemetry *txidemotel.Telemetry
}

// uses are with metrics, and with shares of the traces. Nothing is sent anywhere.
func uses(b *testing.B) []use {
	b.Helper()
	with := func(tracers trace.TracerProvider) *txidemotel.Telemetry {
		meters := sdkmetric.NewMeterProvider(sdkmetric.WithReader(sdkmetric.NewManualReader()))
		telemetry, err := txidemotel.New(txidemotel.Config{TracerProvider: tracers, MeterProvider: meters})
		require.NoError(b, err)
		return telemetry
	}
	return []use{
		{"metrics", with(noop.NewTracerProvider())},
		{"metrics+1%traces", with(tracers(b, 0.01))},
		{"metrics+traces", with(tracers(b, 1))},
	}
}

// tracers makes a share of the traces.
func tracers(b *testing.B, share float64) trace.TracerProvider {
	b.Helper()
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(tracetest.NewNoopExporter()),
		sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(share))))
	b.Cleanup(func() { _ = provider.Shutdown(context.Background()) })
	return provider
}

// processorTime is what this process has used so far.
func processorTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

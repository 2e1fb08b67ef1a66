package otel

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"
	otelprometheus "go.opentelemetry.io/otel/exporters/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/txidem"
)

// scraped makes a Telemetry whose metrics an http.Handler serves to Prometheus.
func scraped(t *testing.T) (*txidemotel.Telemetry, http.Handler) {
	t.Helper()
	registry := prometheus.NewRegistry()
	exporter, err := otelprometheus.New(otelprometheus.WithRegisterer(registry))
	require.NoError(t, err)
	provider := sdkmetric.NewMeterProvider(sdkmetric.WithReader(exporter))
	t.Cleanup(func() { _ = provider.Shutdown(context.WithoutCancel(t.Context())) })
	telemetry, err := txidemotel.New(txidemotel.Config{MeterProvider: provider})
	require.NoError(t, err)
	return telemetry, promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

// everything makes a delivery of each kind, with ids that end in round.
func (s *shop) everything(telemetry *txidemotel.Telemetry, round int) {
	ctx, t := s.t.Context(), s.t
	id := func(kind string) string { return fmt.Sprintf("%s-%d", kind, round) }
	process := func(kind string, fn txidem.Handler) error {
		_, err := s.guard.Process(ctx, id(kind), fn)
		return err
	}
	require.NoError(t, process("ok", s.charge))
	require.NoError(t, process("ok", s.charge), "a duplicate")
	failed := errors.New("no charge of " + id("failed"))
	require.ErrorIs(t, process("failed", func(context.Context, pgx.Tx) error { return failed }), failed)
	require.ErrorIs(t, process("rejected", func(context.Context, pgx.Tx) error { return txidem.Permanent(failed) }), failed)

	require.NoError(t, process("copied", func(context.Context, pgx.Tx) error {
		require.ErrorIs(t, process("copied", s.charge), txidem.ErrInFlight)
		return nil
	}))
	runs := 0
	require.NoError(t, process("conflict", func(context.Context, pgx.Tx) error {
		if runs++; runs == 1 {
			return &pgconn.PgError{Code: "40001", Message: "conflict of " + id("conflict")}
		}
		return nil
	}))
	s.calls = 0
	require.NoError(t, process("lost", s.chargeAndLose))
	s.sweep(telemetry)
}

// sweep removes a record that has expired.
func (s *shop) sweep(telemetry *txidemotel.Telemetry) {
	_, err := s.pool.Exec(s.t.Context(), `UPDATE txidem_messages SET processed_at = processed_at - interval '1 year'`)
	require.NoError(s.t, err)
	result, err := s.guard.Sweep(s.t.Context(), txidem.SweepOptions{})
	telemetry.Sweeps(consumer)(result, err)
	require.NoError(s.t, err)
	telemetry.Sweeps(consumer)(txidem.SweepResult{}, &pgconn.PgError{Code: "42501"})
}

// patient has a copy wait for two seconds, in which a busy server sees that a connection is gone. Records expire.
func patient(c *txidem.Config) { c.InFlightWait, c.Retention = 2*time.Second, 24*time.Hour }

// The metrics do not grow with the messages: after more of them there are as many series, and none has an id in it.
func TestMetricsAreBounded(t *testing.T) {
	t.Parallel()
	telemetry, handler := scraped(t)
	s := newShop(t, telemetry, patient)
	s.everything(telemetry, 1000)
	before := seriesOf(handler)
	require.NotEmpty(t, before)
	for round := range 2 {
		s.everything(telemetry, 1001+round)
	}
	require.Equal(t, before, seriesOf(handler))
	require.NotContains(t, strings.Join(before, " "), "-100")
}

// seriesOf returns the names and labels of all series that a handler serves.
func seriesOf(h http.Handler) []string {
	return regexp.MustCompile(`(?m)^txidem[^ ]*`).FindAllString(scrape(h), -1)
}

func scrape(h http.Handler) string {
	response := httptest.NewRecorder()
	h.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return response.Body.String()
}

package otel

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
)

// The alerts are rules that Prometheus takes, and fire when they should.
func TestAlerts(t *testing.T) {
	t.Parallel()
	promtool := need.Program(t, "promtool", "prometheus")
	for _, args := range [][]string{{"check", "rules", "alerts.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		cmd := exec.CommandContext(t.Context(), promtool, args...)
		cmd.Dir = "../../../contrib/otel/operations"
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
	}
}

// Every query of the dashboard has data in a real Prometheus, from real deliveries, and the alerts are loaded there.
func TestDashboard(t *testing.T) {
	t.Parallel()
	program := need.Program(t, "prometheus", "prometheus")
	telemetry, handler := scraped(t)
	metrics := httptest.NewServer(handler)
	t.Cleanup(metrics.Close)
	s := newShop(t, telemetry, patient) // so that there are claims of more than a second
	p := startPrometheus(t, program, metrics.Listener.Addr().String())
	other := newShop(t, telemetry) // s drops packets
	failing, paused, undeliverable := other.consume(telemetry), other.consume(telemetry), other.consume(telemetry)
	failing.publish("the only undecodable dead letter", nil)
	paused.publish(`{"id":"outage"}`, nil)
	undeliverable.publish(`{"id":"a"}`, nil)
	await.Until(t, "a running consumer", func() bool { return undeliverable.handled.Load() > 0 })
	require.NoError(t, undeliverable.js.DeleteStream(t.Context(), "dead"))
	undeliverable.publish("", nil)
	table := newLetterTable(t)
	table.put(consumer, "charges", "1")
	watch(t, telemetry, table.store(consumer), time.Second)
	queries := dashboardQueries(t)
	require.NotEmpty(t, queries)
	queries = append(queries, `ALERTS{alertname="TxidemDeadLetters",alertstate="firing",txidem_cause="undecodable"}`,
		`ALERTS{alertname="TxidemDeadLettersWaiting",txidem_consumer="ledger",txidem_source="charges"}`)
	for round := 0; len(queries) > 0; round++ {
		require.Less(t, round, 30, "without data: %q", queries)
		failing.publish(`{"id":"failing"}`, nil)
		s.everything(telemetry, round)
		queries = slices.DeleteFunc(queries, p.hasData)
	}
	require.Equal(t, "ok", p.rules())
}

// dashboardQueries returns the queries that Grafana sends when all consumers are selected.
func dashboardQueries(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("../../../contrib/otel/operations/dashboard.json")
	require.NoError(t, err)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	require.NoError(t, json.Unmarshal(text, &dashboard))
	values := strings.NewReplacer("$consumer", ".*", "$source", ".*", "$__rate_interval", "60s")
	var queries []string
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, values.Replace(target.Expr))
		}
	}
	return queries
}

package otel

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// binary returns the path of a program of Prometheus, or skips the test.
func binary(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Skipf("%s is not in PATH: Debian has it in the package prometheus", name)
	}
	return path
}

// The alerts are rules that Prometheus takes, and fire when they should.
func TestAlerts(t *testing.T) {
	t.Parallel()
	promtool := binary(t, "promtool")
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
	program := binary(t, "prometheus")
	telemetry, handler := scraped(t)
	metrics := httptest.NewServer(handler)
	t.Cleanup(metrics.Close)
	s := newShop(t, telemetry, patient) // so that there are claims of more than a second
	p := startPrometheus(t, program, metrics.Listener.Addr().String())
	var queries []string
	for _, panel := range panelsOf(t, time.Minute) {
		for _, target := range panel.Targets {
			queries = append(queries, target.Expr)
		}
	}
	require.NotEmpty(t, queries)
	for round := 0; len(queries) > 0; round++ {
		require.Less(t, round, 30, "without data: %q", queries)
		s.everything(telemetry, round)
		queries = slices.DeleteFunc(queries, p.hasData)
	}
	require.Equal(t, "ok", p.rules())
	if *picture != "" {
		s.work(telemetry)
		drawPanels(t, p, panelsOf(t, rateInterval), *picture)
	}
}

// panel is one of the dashboard.
type panel struct {
	Title       string
	Targets     []struct{ Expr, LegendFormat string }
	FieldConfig struct {
		Defaults struct {
			Unit   string
			Custom struct{ Stacking struct{ Mode string } }
		}
	}
}

// panelsOf returns the panels of the dashboard, with the queries that Grafana sends for all consumers.
func panelsOf(t *testing.T, interval time.Duration) []panel {
	t.Helper()
	text, err := os.ReadFile("../../../contrib/otel/operations/dashboard.json")
	require.NoError(t, err)
	var dashboard struct{ Panels []panel }
	require.NoError(t, json.Unmarshal(text, &dashboard))
	values := strings.NewReplacer("$consumer", ".*", "$__rate_interval", fmt.Sprintf("%.0fs", interval.Seconds()))
	for _, panel := range dashboard.Panels {
		for i, target := range panel.Targets {
			panel.Targets[i].Expr = values.Replace(target.Expr)
		}
	}
	return dashboard.Panels
}

// Package schema compares the dashboard with Grafana's schema. It is a package of its own for the time that the types of
// that take to compile.
package schema

import (
	"os"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/stretchr/testify/require"
)

// The dashboard fits the types that Grafana generates from its own schema, panels and queries included.
func TestDashboardFitsSchema(t *testing.T) {
	t.Parallel()
	plugins.RegisterDefaultPlugins()
	text, err := os.ReadFile("../../../../contrib/otel/operations/dashboard.json")
	require.NoError(t, err)
	//nolint:staticcheck // only new versions of Grafana read the form that replaces this one
	var d dashboard.Dashboard
	require.Empty(t, d.UnmarshalJSONStrict(text)) // which returns an empty list of errors, and not nil
	require.Empty(t, d.Validate())
	require.Len(t, d.Panels, 13)
}

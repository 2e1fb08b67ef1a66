package otel

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

// The README shows lines of the examples, which compile, and the traces and metrics that there are.
func TestReadme(t *testing.T) {
	t.Parallel()
	const file = "../../../contrib/otel/README.md"
	readme.RequireIn(t, readme.Blocks(t, file, "go", "diff"), "../../../contrib/otel/example_test.go", "example_test.go")
	var traces string
	for _, block := range readme.Blocks(t, file, "text") {
		traces += "\n" + block.Code
	}
	require.Equal(t, answerLost+commitLost, traces)

	text := readme.Read(t, file)
	telemetry, handler := scraped(t)
	newShop(t, telemetry, patient).everything(telemetry, 1)
	requireDocumented(t, handler)
	alerts := readme.Read(t, "../../../contrib/otel/operations/alerts.yaml")
	for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(alerts, -1) {
		require.Contains(t, text, "`"+alert[1]+"`")
	}
}

func requireDocumented(t *testing.T, handler http.Handler) {
	t.Helper()
	text := readme.Read(t, "../../../contrib/otel/README.md")
	for _, series := range seriesOf(handler) {
		name, _, _ := strings.Cut(series, "{")
		name = regexp.MustCompile(`_(bucket|count|sum)$`).ReplaceAllString(name, "")
		require.Contains(t, text, "`"+name+"`")
	}
}

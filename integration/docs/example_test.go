package docs

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

// The examples of the library's documentation run, and print what they say.
func TestExamples(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"txidem", "migrations", "txidemtest"} {
		t.Run(folder, func(t *testing.T) {
			t.Parallel()
			readme.RequireExamplesRun(t, "../../"+folder)
		})
	}
}

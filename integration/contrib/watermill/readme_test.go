package watermill

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

func TestExample(t *testing.T) {
	t.Parallel()
	readme.RequireExamplesRun(t, "../../../contrib/watermill")
}

func TestReadme(t *testing.T) {
	t.Parallel()
	readme.RequireIn(t, readme.Blocks(t, "../../../contrib/watermill/README.md", "go"), "../../../contrib/watermill/example_test.go")
}

package river

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

func TestExample(t *testing.T) {
	t.Parallel()
	readme.RequireExamplesRun(t, "../../../contrib/river")
}

func TestReadme(t *testing.T) {
	t.Parallel()
	readme.RequireIn(t, readme.Blocks(t, "../../../contrib/river/README.md", "go"),
		"../../../contrib/river/example_test.go", "../../../contrib/river/example_policy_test.go")
}

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/release"
)

// plants are incompatible edits that compile, each with the test that must report it.
var plants = []struct{ name, file, from, to, test, report string }{
	{
		name: "removal", file: "contrib/otel/from.go", from: "func FromTraceID(", to: "func fromTraceID(",
		test: "TestAPI", report: "FromTraceID: removed",
	},
	{
		name: "changed outcome", file: "txidem/claim.go", from: "claimprobe.Outcome(ctx, outcome)", to: "claimprobe.Outcome(ctx, Processed)",
		test: "TestBehavior", report: "ClaimTx, new: changed",
	},
	{
		name: "changed stored format", file: "contrib/http/answer.go", from: `json:"body,`, to: `json:"payload,`,
		test: "TestStoredData//plain/before/reads_released", report: "HTTP response: changed",
	},
}

// TestPlantedBreaks shows that the other tests can fail, by running them in an edited copy of the working tree.
func TestPlantedBreaks(t *testing.T) {
	need.FullRun(t)
	scratch := copyWorkingTree(t)
	for _, plant := range plants {
		t.Run(plant.name, func(t *testing.T) {
			file := filepath.Join(scratch.Dir, plant.file)
			original, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Equal(t, 1, strings.Count(string(original), plant.from), "%s has changed: update the plant", plant.file)
			require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(original), plant.from, plant.to, 1)), 0o600))
			defer func() { require.NoError(t, os.WriteFile(file, original, 0o600)) }()

			out, err := scratch.Command("go", "test", "-count=1", "-vet=off", "-run", plant.test, "./integration/compat").CombinedOutput()
			t.Logf("%s", out)
			require.Error(t, err, "the break was not detected")
			require.Contains(t, string(out), plant.report)
		})
	}
}

func copyWorkingTree(t *testing.T) release.Tree {
	t.Helper()
	repo, scratch := release.WorkingTree(t), release.Tree{Dir: t.TempDir()}
	release.Output(t, repo.Command("git", "clone", "--shared", "--no-checkout", ".", scratch.Dir))
	names := release.Output(t, repo.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"))
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\x00"), "\x00") {
		data, err := os.ReadFile(filepath.Join(repo.Dir, name))
		if os.IsNotExist(err) { // deleted, but still in the index
			continue
		}
		require.NoError(t, err)
		target := filepath.Join(scratch.Dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(target), 0o700))
		require.NoError(t, os.WriteFile(target, data, 0o600))
	}
	return scratch
}

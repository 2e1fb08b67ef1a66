package compat

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/release"
)

func TestVet(t *testing.T) {
	t.Parallel()
	forEachAPI(t, func(t *testing.T, v version) { v.compare(t, observeVet) })
}

// observeVet asserts txidemvet's exit codes and returns its flags.
func observeVet(t *testing.T, tree release.Tree) facts {
	vet := tree.Build(t, "./cmd/txidemvet")
	mistake, err := filepath.Abs("testdata/vetted/mistake.go")
	require.NoError(t, err)
	for target, code := range map[string]int{"./txidem/envelope": 0, "./missing": 1, mistake: 3} {
		cmd := tree.Command(vet, "-test=false", target)
		out, err := cmd.CombinedOutput()
		assert.Equal(t, code, cmd.ProcessState.ExitCode(), "exit code of txidemvet %s in %s: %v\n%s", target, tree.Dir, err, out)
	}

	var flags []struct {
		Name string
		Bool bool
	}
	require.NoError(t, json.Unmarshal([]byte(release.Output(t, tree.Command(vet, "-flags"))), &flags))
	found := facts{}
	for _, flag := range flags {
		found["txidemvet -"+flag.Name] = fmt.Sprint("bool=", flag.Bool)
	}
	return found
}

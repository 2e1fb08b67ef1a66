package compat

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/release"
)

// facts maps the name of an observation to its value.
type facts map[string]string

// factsOf runs a program that prints one fact per line: a name, a tab and a value.
func factsOf(t *testing.T, cmd *exec.Cmd) facts {
	t.Helper()
	found := facts{}
	for line := range strings.Lines(release.Output(t, cmd)) {
		name, value, ok := strings.Cut(line, "\t")
		require.True(t, ok, "not a fact: %q", line)
		require.Empty(t, found[name], "two facts are named %q", name)
		found[name] = strings.TrimSpace(value)
	}
	return found
}

// assertKept reports every released fact that is now missing or different. With -v it lists the others too.
func assertKept(t *testing.T, released, current facts) {
	t.Helper()
	require.NotEmpty(t, released, "nothing was observed in the release")
	for _, name := range slices.Sorted(maps.Keys(released)) {
		switch value, ok := current[name]; {
		case !ok:
			t.Errorf("%s: removed\nwas: %s", name, released[name])
		case value != released[name]:
			t.Errorf("%s: changed\nwas: %s\nnow: %s", name, released[name], value)
		case testing.Verbose():
			t.Logf("%s: %s", name, value)
		}
	}
}

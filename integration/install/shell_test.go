package install

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/readme"
	"github.com/txidem/txidem-go/integration/harness/release"
)

// shell is a user's terminal: a directory and an environment.
type shell struct {
	dir string
	env []string
}

func (s shell) in(dir string) shell { return shell{dir, s.env} }

func (s shell) with(env ...string) shell { return shell{s.dir, slices.Concat(s.env, env)} }

// command makes a command of a script, which finds args in $1, $2 and so on.
func (s shell) command(script string, args ...string) *exec.Cmd {
	cmd := exec.Command("bash", append([]string{"-euc", script, "bash"}, args...)...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// run returns the standard output of a script that must succeed.
func (s shell) run(t *testing.T, script string, args ...string) string {
	t.Helper()
	return strings.TrimSpace(release.Output(t, s.command(script, args...)))
}

// documented returns the indented lines of a page's first command block that begins with prefix.
func documented(t *testing.T, page, prefix string) []string {
	t.Helper()
	block := regexp.MustCompile(`(?m)^    ` + regexp.QuoteMeta(prefix) + `.*(\n    .+)*`).FindString(readme.Read(t, page))
	require.NotEmpty(t, block, "%s has no command that begins with %q", page, prefix)
	return strings.Split(strings.TrimSpace(block), "\n    ")
}

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// session runs one version of cmd/txidem on its own database and collects facts, starting with its commands and flags.
type session struct {
	t       *testing.T
	tree    release.Tree
	program string
	db      *testdb.DB
	facts   facts
	calls   int
}

func newSession(t *testing.T, tree release.Tree) *session {
	t.Helper()
	source, err := filepath.Abs("testdata/describe/describe.go")
	require.NoError(t, err)
	target := filepath.Join(tree.Dir, "cmd/txidem/internal/cli/compat_describe.go")
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	require.NoError(t, os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, target, source), 0o600))

	s := &session{t: t, tree: tree, program: tree.Build(t, "-overlay", overlay, "./cmd/txidem"), db: testdb.New(t)}
	s.facts = factsOf(t, s.command("__describe"))
	return s
}

// command parses a command line, which may start with environment variables.
func (s *session) command(line string) *exec.Cmd {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TXIDEM_") })
	env = append(env, "TXIDEM_DSN="+s.db.DSN(), "TXIDEM_CONSUMER=ledger")
	args := strings.Fields(line)
	for strings.Contains(args[0], "=") {
		env, args = append(env, args[0]), args[1:]
	}
	cmd := exec.Command(s.program, args...)
	cmd.Env = env
	return cmd
}

// output asserts the exit code of a command line and returns what it prints with --json.
func (s *session) output(code int, line string) []byte {
	s.t.Helper()
	var stderr bytes.Buffer
	cmd := s.command(line + " --json")
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	assert.Equal(s.t, code, cmd.ProcessState.ExitCode(), "exit code of txidem %s in %s: %v\n%s%s", line, s.tree.Dir, err, out, &stderr)
	return out
}

// expect asserts the exit code of a command line and records its JSON.
func (s *session) expect(code int, line string) {
	s.t.Helper()
	s.record(line, s.output(code, line))
}

func (s *session) record(line string, out []byte) {
	s.t.Helper()
	s.calls++
	if len(out) > 0 {
		var document any
		require.NoError(s.t, json.Unmarshal(out, &document), "txidem %s", line)
		s.facts.addJSON(fmt.Sprintf("call %02d, txidem %s: $", s.calls, line), document)
	}
}

func (s *session) exec(sql string) {
	s.t.Helper()
	pool := s.db.Pool(s.t)
	defer pool.Close()
	_, err := pool.Exec(s.t.Context(), sql)
	require.NoError(s.t, err)
}

// stableValue matches the keys whose values scripts branch on. Of other keys only the type is compared.
var stableValue = regexp.MustCompile(`\.(verdict|change|dry_run|busy|records|removed|copied|left)$`)

// addJSON records the path and type of every value in a decoded document.
func (f facts) addJSON(path string, value any) {
	f[fmt.Sprintf("%s (%T)", path, value)] = "present"
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			f.addJSON(path+"."+key, field)
		}
	case []any:
		for _, element := range value {
			f.addJSON(path+"[]", element)
		}
	default:
		if stableValue.MatchString(path) {
			f[fmt.Sprintf("%s = %v", path, value)] = "present"
		}
	}
}

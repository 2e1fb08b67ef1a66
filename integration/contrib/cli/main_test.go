package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Finish: removeBinary, Leaks: []goleak.Option{
		// golang-migrate leaves the files that it has not come to behind when one fails.
		goleak.IgnoreAnyFunction("github.com/golang-migrate/migrate/v4.(*Migration).Buffer"),
	}})
}

// binary is the command, built once.
var binary = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "txidem")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "txidem")
	build := exec.Command("go", "build", "-C", "../../../cmd/txidem", "-o", path, ".")
	if out, err := build.CombinedOutput(); err != nil {
		return "", errors.New(string(out))
	}
	return path, nil
})

func removeBinary() {
	if path, err := binary(); err == nil {
		_ = os.RemoveAll(filepath.Dir(path))
	}
}

// result is what a call of the command has left.
type result struct {
	code        int
	out, errOut string
}

// call is a call of the command.
type call struct {
	env   []string // instead of the test's own variables that name a database
	stdin string
}

// run calls the command and lets it end.
func (c call) run(t *testing.T, args ...string) result {
	t.Helper()
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), namesDatabase), c.env...)
	cmd.Stdin = strings.NewReader(c.stdin)
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	err = cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		require.NoError(t, err)
	}
	return result{code: cmd.ProcessState.ExitCode(), out: out.String(), errOut: errOut.String()}
}

func namesDatabase(variable string) bool {
	return slices.ContainsFunc([]string{"TXIDEM_", "PG", "DATABASE_URL="}, func(prefix string) bool {
		return strings.HasPrefix(variable, prefix)
	})
}

// on is a call for the database of a test.
func on(db *testdb.DB) call { return call{env: []string{"TXIDEM_DSN=" + db.DSN()}} }

// ok runs a command that has to succeed, and returns what it has printed.
func (c call) ok(t *testing.T, args ...string) string {
	t.Helper()
	r := c.run(t, args...)
	require.Zero(t, r.code, "txidem %v: %s%s", args, r.out, r.errOut)
	require.Empty(t, r.errOut)
	return r.out
}

// object runs a command with --json, which has to end with a code, and returns what it has printed.
func (c call) object(t *testing.T, code int, args ...string) map[string]any {
	t.Helper()
	r := c.run(t, append(args, "--json")...)
	require.Equal(t, code, r.code, "txidem %v: %s%s", args, r.out, r.errOut)
	var v map[string]any
	require.NoError(t, json.Unmarshal([]byte(r.out), &v), "txidem %v: %s", args, r.out)
	return v
}

package readme

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// RequireCompiles fails t unless the code compiles as a package of the module that is tested, which has what it imports.
func RequireCompiles(t *testing.T, code string) {
	t.Helper()
	do(t, code, "vet")
}

// Run runs a program in the module that is tested, with more in its environment ("NAME=value"), and returns what it prints.
func Run(t *testing.T, code string, env ...string) string {
	t.Helper()
	return do(t, code, "run", env...)
}

// do has the go command do something with a package that has the code. The underscore keeps a folder that a killed run left
// behind out of what ./... means.
func do(t *testing.T, code, verb string, env ...string) string {
	t.Helper()
	dir, err := os.MkdirTemp(".", "_readme_")
	require.NoError(t, err)
	defer func() { require.NoError(t, os.RemoveAll(dir)) }()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "block.go"), []byte(code), 0o600))
	cmd := exec.Command("go", verb, "./"+dir)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", out, code)
	return string(out)
}

// RequireExamplesRun fails t unless each example of a package runs, in a database without any tables, and prints what it says.
// The package finds the database in TXIDEM_EXAMPLE_DSN.
func RequireExamplesRun(t *testing.T, folder string) {
	t.Helper()
	db := testdb.New(t)
	_, err := db.Pool(t).Exec(t.Context(), `DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-v", "-run", "^Example", ".")
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), "TXIDEM_EXAMPLE_DSN="+db.DSN())
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	source := Read(t, filepath.Join(folder, "example_test.go"))
	examples := regexp.MustCompile(`(?m)^func (Example\w*)\(`).FindAllStringSubmatch(source, -1)
	require.NotEmpty(t, examples)
	for _, found := range examples {
		require.Contains(t, string(out), "--- PASS: "+found[1], "it has no Output")
	}
}

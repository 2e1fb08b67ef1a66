package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRun(t *testing.T) {
	t.Parallel()
	program := filepath.Join(t.TempDir(), "gotest")
	out, err := exec.Command("go", "build", "-o", program, ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
	const missing = "  no-such-broker is not on PATH: install it (Debian: apt-get install broker) " +
		"[integration/harness/gotest/testdata: TestMissing]\n"
	for name, tc := range map[string]struct {
		run, ci, prints, saves string
		fails                  bool
	}{
		"skip":             {run: "Missing", prints: missing + "0 passed, 0 failed, 1 skipped\n", saves: missing},
		"skip in CI":       {run: "Missing", ci: "true", prints: "unexpected skips in CI", saves: missing, fails: true},
		"expected in CI":   {run: "Slow", ci: "true", prints: "1 skipped", saves: "make test/all"},
		"failure":          {run: "Fails", prints: "wrong total", fails: true},
		"crash is counted": {run: "Crashes", prints: "0 passed, 1 failed", fails: true},
		"crash in a test":  {run: "Crashes", prints: "panic: in a goroutine", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "skips")
			cmd := exec.Command(program, "-short", "-vet=off", "-run", tc.run, "./testdata")
			cmd.Env = append(os.Environ(), "CI="+tc.ci, "TXIDEM_SKIPS="+file)
			out, err := cmd.CombinedOutput()
			require.Equal(t, tc.fails, err != nil, "%s", out)
			require.Contains(t, string(out), tc.prints)
			saved, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Contains(t, string(saved), tc.saves)
		})
	}
}

// Package need skips a test whose requirements are missing, with a reason that says how to provide them. The test runner
// lists these reasons at the end of a run.
package need

import (
	"os/exec"
	"testing"
)

// FullRun skips a slow test under -short, which make test and CI use.
func FullRun(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("left out by -short: run make test/all")
	}
}

// Size returns how much work a test does: short under -short, otherwise full.
func Size(short, full int) int {
	if testing.Short() {
		return short
	}
	return full
}

// Program returns the path of a program on PATH. If there is none, it skips the test and names the Debian package.
func Program(tb testing.TB, name, debianPackage string) string {
	tb.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		tb.Skipf("%s is not on PATH: install it (Debian: apt-get install %s)", name, debianPackage)
	}
	return path
}

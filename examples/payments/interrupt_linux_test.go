package main

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// family is a running program with everything that it has started. Its folder for temporary files is its own, and the
// environment variable that says so is inherited: it marks the members.
type family struct {
	cmd  *exec.Cmd
	temp string
}

// startFamily starts the program with more work than a test waits for, and returns when its workers are there.
func startFamily(t *testing.T) *family {
	t.Helper()
	f := startWith(t, "-messages", "5000", "-workers", "2", "-kills", "200")
	await.Until(t, "the workers", func() bool { return len(f.workers(t)) >= 2 })
	return f
}

func startWith(t *testing.T, args ...string) *family {
	t.Helper()
	temp, err := os.MkdirTemp("", "payments-test-")
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(temp)) })
	require.NoError(t, os.Chmod(temp, 0o755)) // the server of a root user runs under another account
	f := &family{cmd: program(t, args...), temp: temp}
	f.cmd.Env = append(f.cmd.Env, "TMPDIR="+temp)
	stdout, err := f.cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, f.cmd.Start())
	t.Cleanup(func() { _ = f.cmd.Process.Kill() }) // gone already, when all went well

	lines := bufio.NewScanner(stdout)
	require.True(t, lines.Scan(), "the line that says which server was taken")
	return f
}

// members returns the processes that live, the program included.
func (f *family) members(t *testing.T) []int {
	t.Helper()
	return processes(t, []byte("\x00TMPDIR="+f.temp+"\x00"))
}

// workers returns those that are workers.
func (f *family) workers(t *testing.T) []int {
	t.Helper()
	return processes(t, []byte("\x00TMPDIR="+f.temp+"\x00"), []byte("\x00TXIDEM_PAYMENTS_WORKER="))
}

// processes returns the ids of those whose environment holds all the marks.
func processes(t *testing.T, marks ...[]byte) []int {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	require.NoError(t, err)
	var ids []int
	for _, file := range files {
		env, err := os.ReadFile(file)
		if err != nil {
			continue // gone, or another user's
		}
		env = append([]byte{0}, env...)
		if containsAll(env, marks) {
			id, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			require.NoError(t, err)
			ids = append(ids, id)
		}
	}
	return ids
}

func containsAll(b []byte, marks [][]byte) bool {
	for _, mark := range marks {
		if !bytes.Contains(b, mark) {
			return false
		}
	}
	return true
}

func TestInterruptLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			startFamily(t).interrupt(t, sig)
		})
	}
}

func TestInterruptWhileTheCLIIsBuilt(t *testing.T) {
	t.Parallel()
	f := startWith(t, "-messages", "1", "-workers", "1", "-kills", "0")
	await.Until(t, "the work directory of go build", func() bool {
		found, err := filepath.Glob(filepath.Join(f.temp, "txidem-cli-*", "go-build*"))
		require.NoError(t, err)
		return len(found) > 0
	})
	f.interrupt(t, syscall.SIGTERM)
}

// interrupt signals the program, and asserts that it leaves nothing behind.
func (f *family) interrupt(t *testing.T, sig syscall.Signal) {
	t.Helper()
	require.NoError(t, f.cmd.Process.Signal(sig))
	var exit *exec.ExitError
	require.ErrorAs(t, f.cmd.Wait(), &exit)
	assert.Equal(t, exitInterrupted, exit.ExitCode())
	assert.Empty(t, f.members(t), "processes left")
	entries, err := os.ReadDir(f.temp)
	require.NoError(t, err)
	assert.Empty(t, entries, "files left")
}

func TestNoWorkerSurvivesAKilledParent(t *testing.T) {
	t.Parallel()
	f := startFamily(t)
	require.NoError(t, f.cmd.Process.Kill())
	_ = f.cmd.Wait() // it was killed
	await.Until(t, "all processes to end", func() bool { return len(f.members(t)) == 0 })
}

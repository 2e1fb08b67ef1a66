// Package child runs what a test starts and kills: servers and workers, as processes of their own.
package child

import (
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

// Process is a child of this test.
type Process struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	exited chan struct{}
}

// Again is this very program, started again with more in its environment ("NAME=value"). On Linux the kernel kills it when
// this process is killed.
func Again(env ...string) *exec.Cmd {
	program, err := os.Executable()
	if err != nil {
		panic(err) // the system does not say where this program is
	}
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), env...)
	cmd.SysProcAttr = attr()
	return cmd
}

// launch starts cmd with a pipe as its standard input.
func launch(cmd *exec.Cmd) (*Process, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, in: in, exited: make(chan struct{})}
	if err := Run(cmd, func(error) { close(p.exited) }); err != nil {
		return nil, err
	}
	return p, nil
}

// Start starts cmd. It is killed when the test ends, and when this process is killed: by the kernel on Linux, and elsewhere
// by itself, if it ends with its standard input. What it writes to its standard error is shown, unless cmd says where else
// it goes.
func Start(tb testing.TB, cmd *exec.Cmd) *Process {
	tb.Helper()
	if cmd.Stderr == nil {
		cmd.Stderr = os.Stderr
	}
	p, err := launch(cmd)
	if err != nil {
		tb.Fatalf("child: start %s: %v", cmd.Path, err)
	}
	tb.Cleanup(p.Kill)
	return p
}

// Listen is Start for a process whose standard output is read, which can be done after its end too.
func Listen(tb testing.TB, cmd *exec.Cmd) (*Process, io.Reader) {
	tb.Helper()
	out, in, err := os.Pipe() // the end of the process would close a cmd.StdoutPipe, with what is in there
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = in.Close() }() // the process has its own
	tb.Cleanup(func() { _ = out.Close() })
	cmd.Stdout = in
	return Start(tb, cmd), out
}

// Write writes to the standard input of the process.
func (p *Process) Write(text []byte) (int, error) { return p.in.Write(text) }

// Kill ends the process with SIGKILL and returns when it is gone. It may be called again.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // fails only for one that is gone
	<-p.exited
}

// endLimit bounds the time that a process takes to end.
const endLimit = time.Minute

// End closes the standard input of the process, and returns its exit code when it has ended. One that does not end is
// killed, with an exit code of -1.
func (p *Process) End() int {
	_ = p.in.Close() // it may be gone already
	select {
	case <-p.exited:
	case <-time.After(endLimit):
		p.Kill()
	}
	return p.cmd.ProcessState.ExitCode()
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Exited is closed when the process is gone.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// UntilOrphaned returns when the standard input of this process ends: it was asked to end, or its parent is gone.
func UntilOrphaned() { _, _ = io.Copy(io.Discard, os.Stdin) }

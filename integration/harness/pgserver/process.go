package pgserver

import (
	"context"
	"os/exec"

	"github.com/txidem/txidem-go/integration/harness/child"
)

// process is a child process and the goroutine that waits for it.
type process struct {
	cmd    *exec.Cmd
	exited chan struct{} // closed once the process is gone
	err    error         // how it ended; read it after exited is closed
}

func startProcess(cmd *exec.Cmd) (*process, error) {
	p := &process{cmd: cmd, exited: make(chan struct{})}
	err := child.Run(cmd, func(err error) {
		p.err = err
		close(p.exited)
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// wait returns how the process ended. When ctx ends first, the process is killed.
func (p *process) wait(ctx context.Context) error {
	select {
	case <-p.exited:
		return p.err
	case <-ctx.Done():
		p.kill()
		return context.Cause(ctx)
	}
}

// kill ends the process with SIGKILL (on Windows: TerminateProcess) and returns once it is gone.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // fails only for a process that is gone already
	<-p.exited
}

// running reports whether the process has not ended.
func (p *process) running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

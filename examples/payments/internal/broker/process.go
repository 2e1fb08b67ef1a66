package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/txidem/txidem-go/integration/harness/child"
)

const (
	readyLimit = time.Minute // on a busy machine
	readyPoll  = 50 * time.Millisecond
)

// process is a server beside this program.
type process struct {
	cmd    *exec.Cmd
	input  io.Closer // some servers end with their standard input, and so with this program
	output bytes.Buffer
	exited chan struct{}
}

// launch starts a server whose program comes with a Linux package.
func launch(cmd *exec.Cmd, linuxPackage string) (*process, error) {
	if errors.Is(cmd.Err, exec.ErrNotFound) {
		return nil, fmt.Errorf("there is no %s on this machine: install the package %s, or take -broker %s", cmd.Path,
			linuxPackage, Default)
	}
	p := &process{cmd: cmd, exited: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &p.output, &p.output
	var err error
	if p.input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := child.Run(cmd, func(error) { close(p.exited) }); err != nil {
		return nil, err
	}
	return p, nil
}

// await returns when the server answers.
func (p *process) await(ctx context.Context, ask func() error) error {
	limit := time.After(readyLimit)
	for {
		err := ask()
		if err == nil {
			return nil
		}
		select {
		case <-p.exited:
			return fmt.Errorf("%s has ended: %v: %s", p.cmd.Path, p.cmd.ProcessState, bytes.TrimSpace(p.output.Bytes()))
		case <-limit:
			return fmt.Errorf("%s does not answer after %v: %w", p.cmd.Path, readyLimit, err)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(readyPoll):
		}
	}
}

// kill returns when the process is gone. There may be none.
func (p *process) kill() {
	if p != nil {
		_ = p.cmd.Process.Kill() // fails only for one that is gone
		<-p.exited
	}
}

// newFolder makes a folder for the files of a server.
func newFolder() (string, error) { return os.MkdirTemp("", "txidem-broker-") }

// freePorts returns so many ports of 127.0.0.1 that nobody listens on.
func freePorts(n int) ([]string, error) {
	ports := make([]string, n)
	for i := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() //nolint:errcheck // it is held until then, so that all are different
		ports[i] = strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

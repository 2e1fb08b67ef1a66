package child

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/txidem/txidem-go/integration/harness/await"
)

const probeInterval = 25 * time.Millisecond

// Serve starts a server and returns once probe succeeds. The caller must kill it. If the server exits or does not become
// ready, no process is left and the error includes its output.
func Serve(ctx context.Context, cmd *exec.Cmd, probe func(context.Context) error) (*Process, error) {
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.WaitDelay = time.Second // a killed server's children may keep the output pipe open
	p, err := launch(cmd)
	if err != nil {
		return nil, err
	}
	if err := p.awaitReady(ctx, probe); err != nil {
		p.Kill()
		return nil, fmt.Errorf("%s: %w\n%s", cmd.Path, err, bytes.TrimSpace(output.Bytes()))
	}
	return p, nil
}

func (p *Process) awaitReady(ctx context.Context, probe func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, await.Limit)
	defer cancel()
	for {
		err := probe(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-p.exited:
			return fmt.Errorf("exited before it was ready: %v", p.cmd.ProcessState)
		case <-ctx.Done():
			return fmt.Errorf("not ready: %w: %w", ctx.Err(), err)
		case <-time.After(probeInterval):
		}
	}
}

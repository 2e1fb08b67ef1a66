package faults

import (
	"bufio"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/child"
)

// workerProcess is a worker of its own: a child of this test. It is used by one goroutine.
type workerProcess struct {
	*child.Process
	lines *bufio.Scanner // what it says
}

// startWorker starts this test binary as a worker.
func startWorker(t *testing.T, dsn, mode string) *workerProcess {
	t.Helper()
	return startProgram(t, child.Again(), dsn, mode)
}

// startProgram starts a worker that is killed at the end of the test if it is still there.
func startProgram(t *testing.T, program *exec.Cmd, dsn, mode string) *workerProcess {
	t.Helper()
	program.Env = append(program.Environ(), envChildDSN+"="+dsn, envChildMode+"="+mode)
	p, out := child.Listen(t, program)
	return &workerProcess{Process: p, lines: bufio.NewScanner(out)}
}

// deliver hands a message to the worker.
func (p *workerProcess) deliver(id, point string) error {
	_, err := fmt.Fprintf(p, "%s %s\n", id, point)
	return err
}

// answer is what a worker said.
type answer struct {
	reached bool   // it is at the point where it was to stop
	outcome string // it acked, with this outcome
	failed  string // it gave the message back, with this error
	dead    bool   // it said nothing more
}

func (p *workerProcess) listen() answer {
	if !p.lines.Scan() {
		return answer{dead: true}
	}
	word, rest, _ := strings.Cut(p.lines.Text(), " ")
	switch word {
	case "at":
		return answer{reached: true}
	case "acked":
		return answer{outcome: rest}
	default:
		return answer{failed: p.lines.Text()}
	}
}

// goOn lets a worker go on that has reached its point.
func (p *workerProcess) goOn(t *testing.T) {
	t.Helper()
	_, err := fmt.Fprintln(p, "go on")
	require.NoError(t, err)
}

package child

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"
)

// atWork is what a worker says when it has begun to consume.
const atWork = "at work"

// Work is the life of a worker that KillWorkers starts. The TestMain of its package calls it when an environment variable of
// its own is set. work starts to consume and returns; the worker then goes on until it is killed, or until its parent is
// gone. Work does not return.
func Work(work func() error) {
	if err := work(); err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		os.Exit(1)
	}
	fmt.Println(atWork)
	UntilOrphaned()
	os.Exit(0)
}

// KillWorkers keeps that many workers at work, each this program with the given addition to its environment, and kills one
// after another until there have been so many kills. Each comes at a moment that nobody chose, within longest of when the
// worker began to work. Nobody is left when KillWorkers returns.
func KillWorkers(t *testing.T, workers, kills int, longest time.Duration, env ...string) {
	t.Helper()
	var all sync.WaitGroup
	for slot := range workers {
		all.Go(func() {
			for n := slot; n < kills && killWorker(t, rand.N(longest), env); n += workers {
			}
		})
	}
	all.Wait()
}

// killWorker starts a worker, and kills it so long after it has begun to work. It reports whether that was to be done.
func killWorker(t *testing.T, after time.Duration, env []string) bool {
	t.Helper()
	p, out := Listen(t, Again(env...))
	for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != atWork; {
	}
	go func() { _, _ = io.Copy(io.Discard, out) }() // it ends with the worker
	select {
	case <-p.Exited():
		t.Errorf("child: a worker ended before it was killed, and said why on standard error: %v", p.cmd.ProcessState)
		return false
	case <-time.After(after):
		p.Kill()
		return true
	}
}

package sqsserver

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/need"
)

// What is installed from npm: the server, and a Node.js with SQLite in it, which the server keeps its messages in.
const (
	fauxqs = "fauxqs@2.8.0"
	node   = "@22.24.0"
)

//go:embed serve.mjs
var script string

// serve returns a command that runs the script. What it needs is installed once, in the folder for temporary files.
func serve(tb testing.TB, args ...string) *exec.Cmd {
	tb.Helper()
	processor := runtime.GOARCH
	if processor == "amd64" {
		processor = "x64"
	}
	nodejs := "node-" + runtime.GOOS + "-" + processor
	folder := filepath.Join(os.TempDir(), "txidem-servers", fauxqs+"-node"+node)
	install(tb, folder, fauxqs, nodejs+node)
	program := filepath.Join(folder, "node_modules", nodejs, "bin", "node")
	cmd := exec.Command(program, append([]string{"--no-warnings", "--input-type=module", "--eval", script, "--"}, args...)...)
	cmd.Dir = folder // where the script finds what it imports
	return cmd
}

// installing is held by the test that installs the server for all in this process.
var installing sync.Mutex

// install makes the folder appear at once, if it is not there: another process may be about to do the same.
func install(tb testing.TB, folder string, packages ...string) {
	tb.Helper()
	installing.Lock()
	defer installing.Unlock()
	if _, err := os.Stat(folder); err == nil {
		return
	}
	npm := need.Program(tb, "npm", "npm")
	if err := os.MkdirAll(filepath.Dir(folder), 0o755); err != nil {
		tb.Fatal(err)
	}
	part, err := os.MkdirTemp(filepath.Dir(folder), "part-")
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(part) }() // it is there only if this failed
	cmd := exec.Command(npm, append([]string{"install", "--no-audit", "--no-fund", "--prefix", part}, packages...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		tb.Fatalf("sqsserver: %s: %v\n%s", cmd, err, out)
	}
	if err := os.Rename(part, folder); err != nil && !os.IsExist(err) {
		tb.Fatal(err)
	}
}

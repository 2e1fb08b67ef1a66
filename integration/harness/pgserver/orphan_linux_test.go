package pgserver_test

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
)

// childEnv makes this test binary a child that starts a server, says where it is, and waits.
const childEnv = "TXIDEM_TEST_CHILD"

// A process that is killed runs no clean-up, so the kernel has to end its server.
func TestServerDiesWithItsParent(t *testing.T) {
	if os.Getenv(childEnv) != "" {
		serveUntilKilled(t)
	}
	startLocal(t) // skips without binaries
	again := child.Again(childEnv + "=1")
	again.Args = append(again.Args, "-test.run=^"+t.Name()+"$")
	parent, out := child.Listen(t, again)
	dataFolder, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("the child said nothing: %v", err)
	}
	dataFolder = strings.TrimSpace(dataFolder)
	t.Cleanup(func() { os.RemoveAll(strings.TrimSuffix(dataFolder, "/data")) })
	pid := postmasterPID(t, dataFolder)
	if gone(pid) {
		t.Fatalf("no process %s before the kill", pid)
	}
	parent.Kill()
	await.Until(t, "the end of the orphaned server", func() bool { return gone(pid) })
}

// serveUntilKilled is what the child runs.
func serveUntilKilled(t *testing.T) {
	t.Helper()
	s, err := pgserver.Start(t.Context(), pgserver.Options{Order: []pgserver.Source{pgserver.FromLocal}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Stop()
	fmt.Println(show(t, s.DSN(), "data_directory"))
	select {} // until it is killed
}

// postmasterPID reads the first line of the file in which a server keeps its own number.
func postmasterPID(t *testing.T, dataFolder string) string {
	t.Helper()
	text, err := os.ReadFile(dataFolder + "/postmaster.pid")
	if err != nil {
		t.Fatal(err)
	}
	pid, _, _ := strings.Cut(string(text), "\n")
	return pid
}

// gone reports whether a process has ended. One that nobody waited for yet has.
func gone(pid string) bool {
	text, err := os.ReadFile("/proc/" + pid + "/stat")
	return err != nil || strings.Contains(string(text), ") Z ")
}

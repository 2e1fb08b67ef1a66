package faults

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/release"
)

// beforeLeases is the last commit of the library whose table is that of version 2.
const beforeLeases = "42bdafced6cced35055a0205856fe4f87cddbc72"

// The versions of a worker, which are also the names of its sessions.
const (
	before = "worker before" // compiled with the library as it was at beforeLeases
	after  = "worker after"  // compiled with the library as it is
)

// buildVersions compiles the worker with both versions of the library, and returns the programs.
func buildVersions(t *testing.T) map[string]string {
	t.Helper()
	var flags []string
	if builtWithRace() {
		flags = append(flags, "-race")
	}
	return map[string]string{
		before: release.Extract(t, beforeLeases).BuildDir(t, "worker", flags...),
		after:  release.WorkingTree(t).BuildDir(t, "worker", flags...),
	}
}

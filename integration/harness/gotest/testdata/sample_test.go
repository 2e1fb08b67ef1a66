// Package sample is the input of gotest's own tests.
package sample

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/need"
)

func TestMissing(t *testing.T) {
	t.Log("not the reason")
	need.Program(t, "no-such-broker", "broker")
}

func TestSlow(t *testing.T) { need.FullRun(t) }

func TestFails(t *testing.T) { t.Error("wrong total") }

func TestCrashes(*testing.T) {
	go panic("in a goroutine")
	select {}
}

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// go vet runs the check, and passes its flag and the facts about imported packages.
func TestVettool(t *testing.T) {
	tool := filepath.Join(t.TempDir(), "txidemvet.exe")
	if out, err := command(".", "go", "build", "-o", tool, "."); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err := command("handlercheck/testdata", "go", "vet", "-vettool="+tool, "./outside")
	if err == nil || strings.Count(out, "hint: ") != 2 {
		t.Errorf("expected two hints, got %v\n%s", err, out)
	}
	out, err = command("handlercheck/testdata", "go", "vet", "-vettool="+tool, "./repository")
	if err == nil || !strings.Contains(out, "calls Charge, which uses p.pool") {
		t.Errorf("expected a report about a pool two packages away, got %v\n%s", err, out)
	}
	if out, err := command("handlercheck/testdata", "go", "vet", "-vettool="+tool, "-hints=false", "./outside"); err != nil {
		t.Errorf("expected nothing, got %v\n%s", err, out)
	}
}

func command(dir string, args ...string) (string, error) {
	c := exec.Command(args[0], args[1:]...)
	c.Dir = dir
	c.Env = append(os.Environ(), "GOWORK=off")
	out, err := c.CombinedOutput()
	return string(out), err
}

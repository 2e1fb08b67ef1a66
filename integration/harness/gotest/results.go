package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// testID names a test, or a package if Test is empty.
type testID struct{ Package, Test string }

// event is a line of go test -json.
type event struct {
	testID
	Action, Output string
}

// results counts the tests of a run, and prints the output of packages and of failed tests.
type results struct {
	verbose        bool              // print the output of every test
	output         map[testID]string // of what is still running
	passed, failed int
	skips          skips
}

func (r *results) read(events io.Reader) error {
	for decoder := json.NewDecoder(events); ; {
		var e event
		switch err := decoder.Decode(&e); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read the output of go test: %w", err)
		}
		r.add(e)
	}
}

func (r *results) add(e event) {
	switch e.Action {
	case "build-output":
		fmt.Print(e.Output)
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") && e.Output != "PASS\n" {
			r.output[e.testID] += e.Output
		}
	case "pass", "fail", "skip":
		output := r.output[e.testID]
		delete(r.output, e.testID)
		if e.Test != "" {
			r.endTest(e, output)
		} else if e.Action != "skip" { // a skipped package has no test files
			r.endPackage(e, output)
		}
	}
}

func (r *results) endTest(e event, output string) {
	switch e.Action {
	case "pass":
		r.passed++
	case "fail":
		r.failed++
	case "skip":
		r.skips = append(r.skips, newSkip(e.testID, output))
	}
	if r.verbose || e.Action == "fail" {
		fmt.Print(output)
	}
}

// endPackage also prints the output of tests that never ended, which holds the trace of a panic or timeout.
func (r *results) endPackage(e event, output string) {
	if e.Action == "fail" {
		r.failed = max(r.failed, 1) // a build error or a crash fails no single test
	}
	for id, unfinished := range r.output {
		if id.Package == e.Package {
			fmt.Print(unfinished)
			delete(r.output, id)
		}
	}
	fmt.Print(output)
}

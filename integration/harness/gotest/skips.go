package main

import (
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

//go:embed expected.txt
var expectedReasons string

// logEntry matches the first line of what t.Log or t.Skip prints.
var logEntry = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: (.+)`)

type skip struct{ pkg, test, reason string }

// newSkip takes the reason from the test's last log entry.
func newSkip(id testID, output string) skip {
	s := skip{pkg: strings.TrimPrefix(id.Package, "github.com/txidem/txidem-go/"), test: id.Test, reason: "no reason given"}
	if entries := logEntry.FindAllStringSubmatch(output, -1); entries != nil {
		s.reason = entries[len(entries)-1][1]
	}
	return s
}

func (s skip) expected() bool {
	for line := range strings.SplitSeq(expectedReasons, "\n") {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' && strings.Contains(s.reason, line) {
			return true
		}
	}
	return false
}

type skips []skip

// String has one line for each reason and package.
func (all skips) String() string {
	const shown = 3
	tests := map[string][]string{}
	for _, s := range all {
		key := s.reason + " [" + s.pkg
		tests[key] = append(tests[key], s.test)
	}
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(tests)) {
		names := slices.Sorted(slices.Values(tests[key]))
		if len(names) > shown {
			names = append(names[:shown], fmt.Sprintf("%d more", len(names)-shown))
		}
		fmt.Fprintf(&text, "  %s: %s]\n", key, strings.Join(names, ", "))
	}
	return text.String()
}

// unexpected returns an error that lists the skips that CI does not allow.
func (all skips) unexpected() error {
	found := slices.DeleteFunc(slices.Clone(all), skip.expected)
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("unexpected skips in CI: install what is missing, or allow the reason in "+
		"integration/harness/gotest/expected.txt\n%s", found)
}

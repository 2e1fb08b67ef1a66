package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The handlers of the README are checked as those in testdata, where each report is expected.
func TestReadme(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	checked, err := os.ReadFile("handlercheck/testdata/readme/readme.go")
	if err != nil {
		t.Fatal(err)
	}
	handlers := regexp.MustCompile(" // want `.*`").ReplaceAllString(string(checked), "")
	blocks := regexp.MustCompile("(?ms)^```go\n(.*?)^```$").FindAllStringSubmatch(string(readme), -1)
	if len(blocks) != 8 {
		t.Errorf("%d checks have handlers", len(blocks))
	}
	for _, block := range blocks {
		if !strings.Contains(handlers, block[1]) {
			t.Errorf("not in testdata:\n%s", block[1])
		}
	}
}

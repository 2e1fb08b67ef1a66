package compat

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// releases lists the versions that the working tree is compared with.
var releases = []version{
	{commit: "329c98b80ea6", probe: firstProbe, dataOnly: true}, // schema 1
	{commit: "fb8c44c3eceb", probe: firstProbe, dataOnly: true}, // schema 2
	{commit: "e42e5d77434d", probe: fullProbe},                  // schema 3
}

type version struct {
	commit   string
	probe    probe
	dataOnly bool // the API has changed since, as docs/upgrading.md describes
}

// probe is a program that uses the library and prints facts.
type probe struct {
	dir    string
	stores []string // the values of its -store flag
}

var (
	firstProbe = probe{"testdata/firstprobe", []string{"plain"}}
	fullProbe  = probe{"testdata/probe", []string{"plain", "partitioned", "babelqueue", "distributed", "redis"}}
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{})
}

// forEachAPI runs test for the releases whose API and behavior the working tree must keep.
func forEachAPI(t *testing.T, test func(t *testing.T, v version)) {
	for _, v := range releases {
		if !v.dataOnly {
			t.Run(v.commit, func(t *testing.T) { test(t, v) })
		}
	}
}

// compare asserts that what observe finds in the release also holds in the working tree.
func (v version) compare(t *testing.T, observe func(*testing.T, release.Tree) facts) {
	t.Helper()
	assertKept(t, observe(t, release.Extract(t, v.commit)), observe(t, release.WorkingTree(t)))
}

package compat

import (
	"os/exec"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestBehavior(t *testing.T) {
	t.Parallel()
	forEachAPI(t, func(t *testing.T, v version) {
		v.compare(t, func(t *testing.T, tree release.Tree) facts {
			return factsOf(t, exec.Command(tree.BuildDir(t, v.probe.dir), "-dsn", testdb.New(t).DSN(), "behavior"))
		})
	})
}

package compat

import (
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestStoredData(t *testing.T) {
	t.Parallel()
	for _, v := range releases {
		t.Run(v.commit, func(t *testing.T) {
			t.Parallel()
			released := release.Extract(t, v.commit).BuildDir(t, v.probe.dir)
			current := release.WorkingTree(t).BuildDir(t, v.probe.dir)
			for _, kind := range v.probe.stores {
				t.Run(kind, func(t *testing.T) { testUpgrade(t, newStore(t, kind), released, current) })
			}
		})
	}
}

// testUpgrade lets the release fill a store, then runs both versions on it, as a rolling deploy or a rollback does.
func testUpgrade(t *testing.T, s store, released, current string) {
	s.run(t, released, "migrate")
	delivered := s.run(t, released, "deliver", "old")
	redelivered := s.run(t, released, "deliver", "old")
	for name := range delivered {
		require.NotEqual(t, delivered[name], redelivered[name], "%s does not depend on stored data", name)
	}

	check := func(t *testing.T, fresh string) {
		t.Run("reads released data", func(t *testing.T) { assertKept(t, redelivered, s.run(t, current, "deliver", "old")) })
		t.Run("writes new data", func(t *testing.T) { assertKept(t, delivered, s.run(t, current, "deliver", fresh)) })
		t.Run("release reads new data", func(t *testing.T) { assertKept(t, redelivered, s.run(t, released, "deliver", fresh)) })
	}
	t.Run("before migrating", func(t *testing.T) { check(t, "before") })
	s.run(t, current, "migrate")
	t.Run("after migrating", func(t *testing.T) { check(t, "after") })
}

// store is the flags that point a probe at one test's data.
type store []string

func newStore(t *testing.T, kind string) store {
	t.Helper()
	s := store{"-store", kind, "-dsn", testdb.New(t).DSN()}
	switch kind {
	case "redis":
		s = append(s, "-redis", redisserver.Start(t).Addr())
	case "partitioned": // the time is part of the key, so all runs must agree on it
		s = append(s, "-message-time", time.Now().Format(time.RFC3339Nano))
	}
	return s
}

func (s store) run(t *testing.T, program string, args ...string) facts {
	t.Helper()
	return factsOf(t, exec.Command(program, slices.Concat(s, args)...))
}

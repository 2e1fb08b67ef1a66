package install

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPinCheck(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ change, failure string }{
		"tests and docs":   {change: `echo >>txidem/id_test.go; echo >>README.md; git commit -qam change`},
		"committed change": {`echo >>txidem/guard.go; git commit -qam change`, "stale pin"},
		"new migration":    {`touch migrations/9999_new.up.sql`, "stale pin"},
		"SQL template":     {`echo >>internal/sqlgen/sql/claim.sql.tmpl`, "stale pin"},
		"squashed history": {`git checkout -q --orphan squashed; git commit -qm all`, "not in this branch's history"},
		"workspace":        {`grep -v ^replace go.work >edited; mv edited go.work`, "go.work does not replace"},
		"raised":           {change: `echo >>txidem/guard.go; git commit -qam change; .ci/pins raise`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			repo := newUser(t, "off").in(publish(t).dir)
			repo.run(t, tc.change)
			out, err := repo.command(`.ci/pins check`).CombinedOutput()
			require.Equal(t, tc.failure != "", err != nil, "%s", out)
			require.Contains(t, string(out), tc.failure)
		})
	}
}

func TestRaiseKeepsACurrentTag(t *testing.T) {
	t.Parallel()
	repo := newUser(t, "off").in(publish(t).dir)
	repo.run(t, `git tag v1.999.0; .ci/pins raise v1.999.0; .ci/pins raise`)
	require.Equal(t, "pins: up to date at v1.999.0", repo.run(t, `.ci/pins check`))
}

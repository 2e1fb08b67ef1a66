package schema

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// Neon is simulated by two settings of its compute nodes: fsync=off and neon.timeline_id.
func TestCheckOnNeon(t *testing.T) {
	t.Parallel()
	const timeline = "de200bd42b49cc1814412c7e592dd6e9"
	server := testdb.StartLocal(t, map[string]string{"fsync": "off"})
	for name, c := range map[string]struct {
		timeline, commit string
		want             []string
	}{
		"Neon":                {timeline, "on", nil},
		"Neon, local commits": {timeline, "local", []string{"synchronous_commit is local"}},
		"Neon, async commits": {timeline, "off", []string{"synchronous_commit is off"}},
		"another server":      {"", "local", []string{"fsync is off"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, err := pgxpool.ParseConfig(server.DSN())
			require.NoError(t, err)
			cfg.ConnConfig.RuntimeParams["neon.timeline_id"] = c.timeline
			cfg.ConnConfig.RuntimeParams["synchronous_commit"] = c.commit
			pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
			require.NoError(t, err)
			defer pool.Close()
			_, err = migrations.Apply(t.Context(), pool, nil)
			require.NoError(t, err)
			g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer})
			fixture.RequireFound(t, g.Check(t.Context()), c.want)
		})
	}
}

func TestCheckOmitsAcceptedFindings(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.SessionSetting("synchronous_commit", "off"), fixture.SessionSetting("client_encoding", "LATIN1"))
	check := func(accepted ...string) error {
		return fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, AcceptFindings: accepted}).Check(t.Context())
	}
	fixture.RequireFound(t, check("synchronous_commit", "encoding"), []string{"client_encoding is LATIN1"})
	require.NoError(t, check("synchronous_commit", "client_encoding"))

	for _, name := range []string{"table", "server_version"} {
		_, err := txidem.New(w.Pool, &txidem.Config{Consumer: fixture.Consumer, AcceptFindings: []string{name}})
		require.ErrorContains(t, err, "AcceptFindings", name)
	}
	w.Pool.Close()
	require.Error(t, check("synchronous_commit", "client_encoding"), "a check that could not run")
}

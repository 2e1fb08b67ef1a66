package schema

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// A key in the order of the database is in danger when that order has changed; one in the order of "C" is not.
func TestCheckOfADatabaseWhoseCollationHasChanged(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.NeedVersion(15)
	ctx, pool := t.Context(), linguisticPool(w)
	_, err := pool.Exec(ctx, `UPDATE pg_database SET datcollversion = '0' WHERE datname = current_database()`)
	require.NoError(t, err)
	_, err = migrations.Apply(ctx, pool, nil)
	require.NoError(t, err)
	require.NoError(t, fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer}).Check(ctx))

	_, err = migrations.Apply(ctx, pool, &migrations.Config{BabelQueue: true})
	require.NoError(t, err)
	theirs := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer, Layout: txidem.LayoutBabelQueue})
	fixture.RequireFound(t, theirs.Check(ctx), []string{"the collation of the key has changed"})
}

// Each problem has a name, by which a program can tell it from others.
func TestCheckNamesWhatItFinds(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`ALTER TABLE txidem_messages SET UNLOGGED`)
	err := w.Guard.Check(t.Context())
	var problem *txidem.CheckError
	require.ErrorAs(t, err, &problem)
	require.Equal(t, "unlogged", problem.Name)
	require.Equal(t, "txidem: check: "+problem.Problem, problem.Error())
}

package schema

import (
	"testing"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// The key of another layout is not a stray index: dropping it would stop the consumers that are configured correctly.
func TestCheckOfTheWrongLayout(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	db := stdlib.OpenDBFromPool(w.Pool)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	tables := map[txidem.Layout]*migrations.Config{
		txidem.LayoutPlain:       {Table: "plain"},
		txidem.LayoutPartitioned: {Table: "partitioned", PartitionBy: migrations.Day},
		txidem.LayoutBabelQueue:  {Table: "babelqueue", BabelQueue: true},
	}
	for actual, table := range tables {
		_, err := migrations.Apply(t.Context(), w.Pool, table)
		require.NoError(t, err)
		for configured := range tables {
			if configured == actual {
				continue
			}
			t.Run(table.Table+" as "+layout.Of(configured).Name, func(t *testing.T) {
				t.Parallel()
				cfg := &txidem.Config{Consumer: fixture.Consumer, Table: table.Table, Layout: configured}
				overSQL, err := txidem.NewSQL(db, cfg)
				require.NoError(t, err)
				err = fixture.NewGuard(t, w.Pool, cfg).Check(t.Context())
				require.NotRegexp(t, dropIt, err)
				require.NotRegexp(t, "txidem maintain", err)
				require.ErrorContains(t, err, "set Config.Layout to "+layout.Of(actual).Name)
				var first *txidem.CheckError
				require.ErrorAs(t, err, &first)
				require.Equal(t, "key", first.Name)
				require.EqualError(t, overSQL.Check(t.Context()), err.Error())
			})
		}
	}
}

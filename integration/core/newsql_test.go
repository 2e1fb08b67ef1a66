package core

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A Guard of database/sql claims, remembers and forgets, in the same records, and says of the rest why not.
func TestGuardOfDatabaseSQL(t *testing.T) {
	t.Parallel()
	for driver, open := range fixture.SQLDrivers {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			db := w.OpenSQL(open)
			g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer, InFlightWait: 100 * time.Millisecond})
			require.NoError(t, err)
			require.NoError(t, g.Check(t.Context()))
			claimByDatabaseSQL(w, g, openSQL(t, db))
			w.RequireSeenSet(g)
			_, err = g.Process(t.Context(), "m", w.OK)
			require.ErrorContains(t, err, "NewSQL")
			_, err = g.Pipeline(t.Context(), "m", w.QueueOne)
			require.ErrorContains(t, err, "NewSQL")
			require.ErrorContains(t, g.ProcessBatch(t.Context(), []string{"m"}, fixture.InsertRows)[0].Err, "NewSQL")
			require.Panics(t, func() { txidem.WrapBatch(g, fixture.Itself, w.InsertAll) })
			w.DB.Invariant(t)
		})
	}
	_, err := txidem.NewSQL(nil, &txidem.Config{Consumer: fixture.Consumer})
	require.ErrorContains(t, err, "needs a *sql.DB")
	var configErr *txidem.ConfigError
	_, err = txidem.NewSQL(new(sql.DB), nil)
	require.ErrorAs(t, err, &configErr)
}

func claimByDatabaseSQL(w *fixture.World, g *txidem.Guard, inTx func(context.Context, func(sqlTx) error) error) {
	w.T.Helper()
	for _, want := range []txidem.Outcome{txidem.Claimed, txidem.Duplicate} {
		require.NoError(w.T, inTx(w.T.Context(), func(tx sqlTx) error {
			outcome, err := g.ClaimSQL(w.T.Context(), tx, "m")
			require.Equal(w.T, want, outcome)
			return err
		}))
	}
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

package records

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A stored token can be ahead of this server: it came from another one, or the clock was set back.
func TestTokensGrowPastAStoredToken(t *testing.T) {
	t.Parallel()
	for _, stored := range []uint64{1 << 40, 1 << 60} {
		w := fixture.New(t)
		lease(w, "m")
		w.Exec(`UPDATE txidem_messages SET lease_token = $1`, stored)
		lapse(w)
		for range 3 {
			l := lease(w, "m")
			require.Greater(t, l.Token(), stored)
			require.NoError(t, l.Release(t.Context()))
			stored = l.Token()
		}
		w.RequireOutcome(txidem.Processed, "m", w.OK)
	}
}

func TestLeasesWithoutTheWALFunctions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`REVOKE EXECUTE ON FUNCTION pg_current_wal_insert_lsn, pg_current_wal_lsn, pg_current_wal_flush_lsn FROM PUBLIC`)
	pool := w.DB.Pool(t, w.Role("leases", `GRANT ALL ON txidem_messages TO {role}`))
	for _, layout := range []txidem.Layout{txidem.LayoutPlain, txidem.LayoutDistributed} {
		g := fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer, Layout: layout})
		l, _, err := g.Lease(t.Context(), fixture.UUID(), time.Minute)
		require.NoError(t, err)
		require.Less(t, l.Token(), uint64(1<<53), "exact as a float64")
		require.NoError(t, l.Extend(t.Context(), time.Hour))
		require.NoError(t, l.Confirm(t.Context()))
	}
}

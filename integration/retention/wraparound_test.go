package retention

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// A frozen row keeps its xmin, which after a wraparound is the id of a running or future transaction. Imported records
// cannot be recognized as old by their time: it may be in the future, or happen to be now, and PHP's records have none.
func TestFrozenRecordsAfterWraparound(t *testing.T) {
	t.Parallel()
	server := testdb.StartLocal(t, map[string]string{"fsync": "off", "autovacuum": "off"})
	w := migratedWorldOn(t, server)
	cfg := leavingPHP(w)
	next := w.Count(`SELECT txid_current() + 1`)
	w.Exec(`DO $$ BEGIN FOR n IN 1..500 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$`)
	w.Exec(`INSERT INTO txidem_messages VALUES ('forever', $1::text, '9999-12-31'), ('recent', $1::text, now())`, fixture.Consumer)
	phpCompletes(w, "php")
	w.Exec(`VACUUM FREEZE txidem_messages, bq_idempotency`)
	w.Exec(`CHECKPOINT`)
	require.NoError(t, server.WrapAround(t.Context(), next))

	w = worldOn(t, server)
	requireDelivery(t, txidem.Duplicate, w.Guard, "forever")
	for id, g := range map[string]*txidem.Guard{"forever": w.Guard, "recent": w.Guard, "php": fixture.NewGuard(t, w.Pool, &cfg)} {
		requireDelivery(t, txidem.Duplicate, g, id)
		tx := w.Begin()
		savepoint, err := tx.Begin(t.Context())
		require.NoError(t, err)
		_, err = g.ClaimTx(t.Context(), savepoint, "new")
		require.NoError(t, err)
		require.NoError(t, savepoint.Commit(t.Context()))
		outcome, err := g.ClaimTx(t.Context(), tx, id)
		require.NoError(t, err, id)
		require.Equal(t, txidem.Duplicate, outcome, id)
		_, err = g.ClaimTx(t.Context(), tx, "new")
		require.ErrorIs(t, err, txidem.ErrAlreadyClaimed)
		require.NoError(t, tx.Rollback(t.Context()))
	}
}

package schema

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// What Check says of the session does not depend on how a driver begins its transactions: lib/pq begins READ WRITE.
func TestCheckByDatabaseSQL(t *testing.T) {
	t.Parallel()
	standby := fixture.StandbyPool(t)
	for driver, open := range fixture.SQLDrivers {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			w.Exec(`DO $$ BEGIN
				EXECUTE format('ALTER DATABASE %I SET default_transaction_read_only = on', current_database()); END $$`)
			for found, pool := range map[string]*pgxpool.Pool{
				"default_transaction_read_only is on for this role": w.Pool, "the server is a standby, so claims fail": standby,
			} {
				db := open(t, pool.Config().ConnConfig.Copy())
				t.Cleanup(func() { require.NoError(t, db.Close()) })
				g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
				require.NoError(t, err)
				require.Error(t, g.Remember(t.Context(), "m"))
				fixture.RequireFound(t, g.Check(t.Context()), []string{found})
			}
		})
	}
}

// In such a session even the preparation of a statement waits until nobody writes. Check does not wait, and says so.
func TestCheckOfADeferrableSession(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	h := w.Hold(w.Guard, "m")
	defer h.End(nil)
	pool := w.DB.Pool(t, fixture.SessionSetting("default_transaction_isolation", "serializable"),
		fixture.SessionSetting("default_transaction_read_only", "on"), fixture.SessionSetting("default_transaction_deferrable", "on"))
	fixture.RequireFound(t, fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer}).Check(t.Context()), []string{
		"default_transaction_read_only is on for this role", "turn default_transaction_deferrable off",
	})
}

// Check looks again when the connection that it was lent is dead.
func TestCheckOverADeadConnection(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(1))
	require.NoError(t, w.Guard.Check(t.Context()))
	w.TerminateOthers()
	require.NoError(t, w.Guard.Check(t.Context()))
}

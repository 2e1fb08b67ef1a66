package docs

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

const briefWait = 50 * time.Millisecond

// inFlightCauses reproduces each row of the page's table of causes.
var inFlightCauses = map[string]func(w *fixture.World) error{
	"Open transaction": func(w *fixture.World) error {
		defer w.Hold(w.Guard, "m-1").End(nil)
		return fixture.ErrorOf(w.Process("m-1"))
	},
	"Lease": func(w *fixture.World) error {
		_, _, err := w.Guard.Lease(w.T.Context(), "m-1", time.Hour)
		require.NoError(w.T, err)
		return fixture.ErrorOf(w.Process("m-1"))
	},
	"Table lock": func(w *fixture.World) error {
		tx := w.Begin()
		defer func() { require.NoError(w.T, tx.Rollback(w.T.Context())) }()
		_, err := tx.Exec(w.T.Context(), "LOCK txidem_messages")
		require.NoError(w.T, err)
		return fixture.ErrorOf(w.Process("m-1"))
	},
	"Unresponsive server": func(w *fixture.World) error {
		proxied := w.ThroughProxy(txidem.Config{InFlightWait: briefWait}, pgproxy.ToServer, func(c *pgxpool.Config) {
			c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
		})
		proxied.Verdict = pgproxy.Swallow
		proxied.Armed.Store(true)
		return fixture.ErrorOf(proxied.Guard.Process(w.T.Context(), "m-1", w.OK))
	},
	"Short statement timeout": func(w *fixture.World) error {
		defer w.Hold(w.Guard, "m-1").End(nil)
		pool := w.DB.Pool(w.T, fixture.SessionSetting("statement_timeout", "1s"))
		guard := fixture.NewGuard(w.T, pool, &txidem.Config{Consumer: fixture.Consumer})
		return fixture.ErrorOf(guard.Process(w.T.Context(), "m-1", w.OK))
	},
	"Id reused in a batch": func(w *fixture.World) error {
		sums := txidem.WithFingerprints([][]byte{{1}, {2}})
		return w.Guard.ProcessBatch(w.T.Context(), []string{"m-1", "m-1"}, fixture.InsertRows, sums)[1].Err
	},
}

func TestInFlightCauses(t *testing.T) {
	t.Parallel()
	rows := errorRows(t, "ErrInFlight")
	require.Len(t, rows, len(inFlightCauses))
	for _, row := range rows {
		t.Run(row["Cause"], func(t *testing.T) {
			t.Parallel()
			require.Contains(t, inFlightCauses, row["Cause"])
			err := inFlightCauses[row["Cause"]](fixture.New(t, fixture.InFlightWait(briefWait)))
			require.ErrorIs(t, err, txidem.ErrInFlight)
			require.ErrorContains(t, err, row["Text contains"])
			require.Equal(t, yesOrNo[txidem.Settle(err, 1).System], row["System"])
		})
	}
}

// The page's first query names the session that blocks a delivery, and terminating that session lets the delivery through.
func TestHolderQuery(t *testing.T) {
	t.Parallel()
	for mode, hold := range map[string]func(*fixture.World, pgx.Tx) error{
		"RowExclusiveLock": func(w *fixture.World, tx pgx.Tx) error {
			return fixture.ErrorOf(w.Guard.ClaimTx(w.T.Context(), tx, "m-1"))
		},
		"ShareLock": func(w *fixture.World, tx pgx.Tx) error {
			return fixture.ErrorOf(tx.Exec(w.T.Context(), "CREATE INDEX ON txidem_messages (processed_at)"))
		},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.InFlightWait(time.Minute))
			tx := w.Begin()
			require.NoError(t, hold(w, tx))
			delivered := make(chan error, 1)
			go func() { delivered <- fixture.ErrorOf(w.Process("m-1")) }()
			w.WaitForLockWaiters(1)

			sessions := runHolderQuery(w, 0)
			require.Len(t, sessions, 2)
			holder, waiter := sessions[0], sessions[1]
			require.Equal(t, mode, holder["mode"])
			require.Equal(t, "idle in transaction", holder["state"])
			require.Contains(t, waiter["blocked_by"], holder["pid"])

			w.Exec("SELECT pg_terminate_backend($1)", holder["pid"])
			require.NoError(t, <-delivered)
			require.Error(t, tx.Commit(t.Context()))
			w.RequireEffects(1)
		})
	}
}

func TestLeaseQuery(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	lease, _, err := w.Guard.Lease(t.Context(), "m-1", time.Hour)
	require.NoError(t, err)
	require.Empty(t, runHolderQuery(w, 0))
	require.Len(t, runHolderQuery(w, 1), 1)
	require.NoError(t, lease.Complete(t.Context()))
	require.Empty(t, runHolderQuery(w, 1))
}

func runHolderQuery(w *fixture.World, index int) []map[string]any {
	w.T.Helper()
	rows, err := w.Pool.Query(w.T.Context(), fences(section(w.T, errorsPage, "Finding the holder"))[index].code)
	require.NoError(w.T, err)
	found, err := pgx.CollectRows(rows, pgx.RowToMap)
	require.NoError(w.T, err)
	return found
}

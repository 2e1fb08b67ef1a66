package core

import (
	"context"
	"database/sql/driver"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/progress"
	"github.com/txidem/txidem-go/txidem"
)

var oneAttempt = fixture.Retries(txidem.RetryPolicy{MaxAttempts: 1, MaxTime: time.Millisecond})

// everyEntryPoint adds the wrappers without a transaction to fixture.EntryPoints.
func everyEntryPoint() map[string]fixture.EntryPoint {
	id := func(id string) string { return id }
	nothing := func(context.Context, string) error { return nil }
	all := maps.Clone(fixture.EntryPoints)
	all["WrapClaim"] = func(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, m string) (txidem.Outcome, error) {
		return 0, txidem.WrapClaim(g, id, nothing)(ctx, m)
	}
	all["WrapLease"] = func(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, m string) (txidem.Outcome, error) {
		return 0, txidem.WrapLease(g, time.Minute, id, func(context.Context, *txidem.Lease, string) error { return nil })(ctx, m)
	}
	return all
}

func requireClass(t *testing.T, want fault.Class, err error, name string) {
	t.Helper()
	require.Error(t, err, name)
	require.Equal(t, want, fault.Of(err), "%s: %v", name, err)
	require.Equal(t, want != fault.Message, txidem.Settle(err, 1).System, "%s: %v", name, err)
}

func TestOutagesAreSystemFailures(t *testing.T) {
	t.Parallel()
	for name, cause := range map[string]func(w *fixture.World){
		"no connections": func(w *fixture.World) { w.AllowConnections(false) },
		"no table":       func(w *fixture.World) { w.Exec(`ALTER TABLE txidem_messages RENAME TO hidden`) },
		"no column":      func(w *fixture.World) { w.Exec(`ALTER TABLE txidem_messages RENAME consumer TO hidden`) },
		"no privilege":   func(w *fixture.World) { w.Pool = w.DB.Pool(w.T, w.Role("nobody")) },
		"read-only":      func(w *fixture.World) { w.Pool = w.DB.Pool(w.T, fixture.ReadOnlyByDefault) },
		"table locked":   func(w *fixture.World) { lockTable(w, "txidem_messages") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, oneAttempt, fixture.InFlightWait(20*time.Millisecond), cause)
			defer w.AllowConnections(true)
			for entry, deliver := range everyEntryPoint() {
				_, err := deliver(t.Context(), w.Guard, w.Pool, entry)
				want := fault.Outage
				if name == "no connections" && strings.HasPrefix(entry, "Claim") {
					want = fault.System // the caller's own connection could be to a database that only this message needs
				}
				requireClass(t, want, err, entry)
			}
		})
	}
}

func TestOutageBehindPgBouncer(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, oneAttempt, func(w *fixture.World) {
		bouncer := pgbouncer.Start(t, w.DB.DSN(), "query_wait_timeout = 0.1")
		w.Pool = w.DB.Pool(t, fixture.ExecMode(pgx.QueryExecModeExec), func(c *pgxpool.Config) { bouncer.Through(c.ConnConfig) })
	})
	direct := w.DB.Pool(t)
	require.NoError(t, direct.Ping(t.Context()))
	w.AllowConnections(false)
	defer w.AllowConnections(true)
	_, err := direct.Exec(t.Context(), `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
		WHERE datname = current_database() AND pid <> pg_backend_pid()`)
	require.NoError(t, err)
	for entry, deliver := range everyEntryPoint() {
		_, err := deliver(t.Context(), w.Guard, w.Pool, entry)
		require.True(t, txidem.Settle(err, 1).System, "%s: %v", entry, err)
	}
}

func lockTable(w *fixture.World, table string) {
	w.Pool = w.DB.Pool(w.T, fixture.SessionSetting("lock_timeout", "50ms")) // nothing else bounds a pipeline
	tx, err := w.Pool.Begin(w.T.Context())
	require.NoError(w.T, err)
	w.T.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	_, err = tx.Exec(w.T.Context(), `LOCK `+table+` IN SHARE MODE`)
	require.NoError(w.T, err)
}

func TestLockedBusinessTableIsASystemFailure(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, func(w *fixture.World) { lockTable(w, "biz") })
	for entry, deliver := range fixture.EntryPoints {
		_, err := deliver(t.Context(), w.Guard, w.Pool, entry)
		require.True(t, txidem.Settle(err, 1).System, "%s: %v", entry, err)
	}
}

func TestClassesOfHandlerFailures(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]fault.Class{
		`PERFORM missing FROM biz`:                       fault.Program,
		`PERFORM FROM missing`:                           fault.Program,
		`PERFORM pg_terminate_backend(pg_backend_pid())`: fault.System,
		`INSERT INTO monthly VALUES (1)`:                 fault.Program,
		`RAISE configuration_limit_exceeded`:             fault.Message,
		`RAISE disk_full`:                                fault.System,
		`RAISE unique_violation`:                         fault.Message,
		`PERFORM to_tsquery('a b &')`:                    fault.Message,
	} {
		t.Run(statement, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, oneAttempt)
			w.Exec(`CREATE TABLE monthly (month int) PARTITION BY LIST (month)`)
			w.Exec(`CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ` + statement + `; RETURN NEW; END $$;
				CREATE TRIGGER fail BEFORE INSERT ON biz FOR EACH ROW EXECUTE FUNCTION fail()`)
			for entry, deliver := range fixture.EntryPoints {
				_, err := deliver(t.Context(), w.Guard, w.Pool, entry)
				requireClass(t, want, err, entry)
			}
		})
	}
}

// A pipeline prepares the handler's statements together with the claim.
func TestMissingBusinessColumnIsNoOutage(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`ALTER TABLE biz DROP v`)
	for entry, deliver := range fixture.EntryPoints {
		_, err := deliver(t.Context(), w.Guard, w.Pool, entry)
		requireClass(t, fault.Program, err, entry)
	}
}

func TestOtherDependenciesNeedAMark(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	refused := &net.OpError{Op: "dial", Err: net.ErrClosed}
	for own, want := range map[error]fault.Class{
		refused: fault.Message, context.DeadlineExceeded: fault.Message, txidem.Unavailable(refused): fault.Outage,
		driver.ErrBadConn: fault.System,
	} {
		_, err := w.Guard.Process(t.Context(), "m", func(context.Context, pgx.Tx) error { return own })
		requireClass(t, want, err, "Process")
	}
}

func TestDuplicatesAreNoProgress(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for entry, deliver := range everyEntryPoint() {
		for _, first := range []bool{true, false} {
			var report progress.Report
			_, err := deliver(progress.Watch(t.Context(), &report), w.Guard, w.Pool, entry)
			require.NoError(t, err, entry)
			require.True(t, report.Delivered.Load(), entry)
			require.Equal(t, first, report.Handled.Load(), entry)
		}
	}
}

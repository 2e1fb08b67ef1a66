package faults

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

const waitingForStandby = `FROM pg_stat_activity WHERE wait_event = 'SyncRep'`

// cancelWaits cancels every wait for the standby until stop is called, as an administrator's script would.
func (p *pair) cancelWaits(t *testing.T) (stop func()) {
	t.Helper()
	admin, done := connect(t, p.primary.DSN()), make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
				_, _ = admin.Exec(t.Context(), `SELECT pg_cancel_backend(pid) `+waitingForStandby) // fails once the primary is down
			}
		}
	})
	stop = sync.OnceFunc(func() { close(done); running.Wait() })
	t.Cleanup(stop)
	return stop
}

// resumeReceiving undoes stopReceiving.
func resumeReceiving(t *testing.T, p *pair) {
	t.Helper()
	alterSystem(t, connect(t, p.standby.DSN()), fmt.Sprintf(`SET primary_conninfo = '%s'`, p.primary.DSN()))
	waitFor(t, connect(t, p.primary.DSN()), `SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'`)
}

func allEntryPoints() map[string]entryPoint {
	all := maps.Clone(transactionalEntryPoints)
	maps.Copy(all, otherEntryPoints)
	return all
}

// deliverAll delivers one message through each entry point concurrently. wait returns their errors.
func (c *client) deliverAll(ctx context.Context, prefix string) (wait func() map[string]error) {
	var mu sync.Mutex
	var running sync.WaitGroup
	results := map[string]error{}
	for name, deliver := range allEntryPoints() {
		running.Go(func() {
			err := deliver(ctx, c, prefix+name)
			mu.Lock()
			defer mu.Unlock()
			results[name] = err
		})
	}
	return func() map[string]error { running.Wait(); return results }
}

func (c *client) requireAllAcked(t *testing.T, prefix string) {
	t.Helper()
	for name, err := range c.deliverAll(t.Context(), prefix)() {
		require.NoError(t, err, name)
	}
}

func assertNoneAcked(t *testing.T, results map[string]error) {
	t.Helper()
	for name, err := range results {
		assert.Equal(t, "redeliver", txidem.Settle(err, 1).Action.String(), "%s: %v", name, err)
	}
}

// cancelRequests makes pgx cancel a statement and read its response, instead of closing the connection.
func cancelRequests(c *pgxpool.Config) {
	c.ConnConfig.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
		return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: time.Minute}
	}
}

// However the wait for the standby ends, the message is not acked, nor is its redelivery to another process. Once the
// standby is back it is acked, with one effect.
func TestNoAckBeforeReplication(t *testing.T) {
	t.Parallel()
	for _, interruption := range []string{"context", "cancel request", "administrator", "termination", "restart"} {
		t.Run(interruption, func(t *testing.T) {
			t.Parallel()
			p := startPair(t, "sync")
			assertNoneAcked(t, interruptWaits(t, p, interruption))

			other := newClient(t, p.primary.DSN())
			stop := p.cancelWaits(t)
			assertNoneAcked(t, other.deliverAll(t.Context(), "")())
			stop()

			resumeReceiving(t, p)
			for name, deliver := range transactionalEntryPoints {
				require.NoError(t, deliver(t.Context(), other, name), name)
			}
			p.failover(t)
			promoted := newPool(t, p.standby.DSN())
			for name := range transactionalEntryPoints {
				requireOneEffect(t, promoted, name)
			}
		})
	}
}

// interruptWaits stalls the standby, lets a delivery of each entry point wait for it, and ends those waits.
func interruptWaits(t *testing.T, p *pair, interruption string) map[string]error {
	t.Helper()
	changes := []func(*pgxpool.Config){fixture.Conns(20)}
	if interruption == "cancel request" {
		changes = append(changes, cancelRequests)
	}
	c, admin := newClient(t, p.primary.DSN(), changes...), connect(t, p.primary.DSN())
	c.requireAllAcked(t, "warm ")
	stopReceiving(t, p)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wait := c.deliverAll(ctx, "")
	waitFor(t, admin, `SELECT count(*) >= $1 `+waitingForStandby, len(allEntryPoints()))
	switch interruption {
	case "context", "cancel request":
		cancel()
		return wait()
	case "termination":
		require.NoError(t, fixture.ErrorOf(admin.Exec(ctx, `SELECT pg_terminate_backend(pid) `+waitingForStandby)))
	case "restart":
		require.NoError(t, p.primary.Restart(ctx))
	}
	defer p.cancelWaits(t)()
	return wait()
}

// A cancelled wait is detected in every exec mode, and for a role with nothing but the table privileges.
func TestCancelledWaitInEverySession(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	dsn := p.primary.DSN()
	require.NoError(t, fixture.ErrorOf(connect(t, dsn).Exec(t.Context(), `CREATE ROLE app LOGIN;
		GRANT ALL ON txidem_messages, debits, credits TO app; ALTER ROLE app SET client_min_messages = error;
		UPDATE pg_proc SET proacl = '{postgres=X/postgres}' WHERE proname ~ '^pg_(logical_emit_message|current_wal)'`)))
	clients := map[string]*client{
		"restricted": newClient(t, strings.Replace(dsn, "postgres@", "app@", 1), fixture.Conns(1)),
		"verbose":    newClient(t, dsn+"&client_min_messages=debug1&log_min_duration_statement=0", fixture.Conns(2)),
	}
	for _, mode := range fixture.ExecModes {
		clients[mode.String()] = newClient(t, dsn, fixture.ExecMode(mode), fixture.Conns(4))
	}
	for name, c := range clients {
		c.requireAllAcked(t, "warm "+name)
		c.requireAllAcked(t, "warm "+name)
	}
	stopReceiving(t, p)
	p.cancelWaits(t)
	for name, c := range clients {
		for entry, err := range c.deliverAll(t.Context(), name)() {
			require.ErrorIs(t, err, txidem.ErrNotReplicated, "%s, %s", name, entry)
			require.ErrorIs(t, err, txidem.ErrCommitUnknown)
		}
	}
}

func TestLeaseChangesWaitForReplication(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	ctx, g := t.Context(), newGuard(t, newPool(t, p.dsn))
	l := mustLease(t, g, "m")
	require.NoError(t, fixture.ErrorOf(g.Claim(ctx, "claimed")))
	err := txidem.WrapLease(g, time.Minute, fixture.Itself, func(context.Context, *txidem.Lease, string) error {
		stopReceiving(t, p)
		p.cancelWaits(t)
		return nil
	})(ctx, "wrapped")
	require.ErrorIs(t, err, txidem.ErrNotReplicated)
	require.ErrorIs(t, l.Extend(ctx, time.Hour), txidem.ErrNotReplicated)
	require.ErrorIs(t, l.Confirm(ctx), txidem.ErrNotReplicated)
	require.ErrorIs(t, g.Remember(ctx, "claimed"), txidem.ErrNotReplicated)
	require.ErrorIs(t, fixture.ErrorOf(g.Claim(ctx, "m")), txidem.ErrNotReplicated, "a duplicate")
}

// ClaimTx waits on a second connection. Without one, the caller's COMMIT waits.
func TestDuplicateInTheCallersTransaction(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	ctx, roomy, single := t.Context(), newClient(t, p.dsn), newClient(t, p.dsn, fixture.Conns(1))
	claim := func(c *client) error {
		return pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) error { return fixture.ErrorOf(c.g.ClaimTx(ctx, tx, "m")) })
	}
	stopReceiving(t, p)
	stop := p.cancelWaits(t)
	require.NoError(t, claim(roomy), "the caller cannot see that its wait was cancelled")
	require.ErrorIs(t, fixture.ErrorOf(roomy.g.Seen(ctx, "m")), txidem.ErrNotReplicated)
	fillPool(t, roomy.pool)
	require.ErrorIs(t, claim(roomy), txidem.ErrNotReplicated)
	stop()

	committed := make(chan error, 1)
	go func() { committed <- claim(single) }()
	waitFor(t, connect(t, p.dsn), `SELECT count(*) = 1 `+waitingForStandby)
	resumeReceiving(t, p)
	require.NoError(t, await.Receive(t, "the commit", committed))
}

// A barrier on the new primary says nothing about a record that was committed or read on the old one.
func TestFailoverBeforeTheBarrier(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	stopReceiving(t, p)
	p.cancelWaits(t)
	require.NoError(t, fixture.ErrorOf(connect(t, p.standby.DSN()).Exec(t.Context(), `SELECT pg_promote()`)))
	old, promoted := newPool(t, p.primary.DSN()), newPool(t, p.standby.DSN())
	for _, name := range []string{"Process", "Pipeline", "ProcessBatch"} {
		for _, delivery := range []string{"first", "duplicate"} {
			g, err := txidem.New(&switchingPool{old, promoted}, &txidem.Config{Consumer: consumer})
			require.NoError(t, err)
			err = transactionalEntryPoints[name](t.Context(), &client{g: g}, name)
			require.ErrorIs(t, err, txidem.ErrNotReplicated, "%s, %s", name, delivery)
			require.ErrorContains(t, err, "failed over")
		}
	}
}

// switchingPool lends one connection of a pool, and all later ones of another.
type switchingPool struct{ next, later *pgxpool.Pool }

func (p *switchingPool) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	defer func() { p.next = p.later }()
	return p.next.Acquire(ctx)
}

// A session that has opted out of synchronous commits does not wait, and neither does a lookup on a standby.
func TestSessionsThatDoNotWait(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	require.NoError(t, newClient(t, p.dsn+"&synchronous_commit=remote_apply").g.Remember(t.Context(), "m"))
	alterSystem(t, connect(t, p.standby.DSN()), `SET synchronous_standby_names = '*'`)
	stopReceiving(t, p)
	seen, err := newClient(t, p.standby.DSN()).g.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)

	local := newClient(t, p.dsn+"&synchronous_commit=local")
	for name, deliver := range transactionalEntryPoints {
		require.NoError(t, deliver(t.Context(), local, name), name)
		require.NoError(t, deliver(t.Context(), local, name), name)
	}
}

func TestBarrierIsInvisibleToLogicalDecoding(t *testing.T) {
	t.Parallel()
	ctx, dsn := t.Context(), startLocal(t, map[string]string{"wal_level": "logical"}).DSN()
	prepare(t, dsn)
	admin := connect(t, dsn+"&synchronous_commit=local")
	require.NoError(t, newClient(t, dsn).g.Remember(ctx, "m"))
	require.NoError(t, fixture.ErrorOf(admin.Exec(ctx, `SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')`)))
	alterSystem(t, admin, `SET synchronous_standby_names = 'absent'`)
	waitFor(t, admin, `SELECT current_setting('synchronous_standby_names') <> ''`)
	g := fixture.NewGuard(t, newPool(t, dsn), &txidem.Config{Consumer: consumer, InFlightWait: time.Millisecond})
	await.Until(t, "a barrier times out", func() bool { return fixture.ErrorOf(g.Seen(ctx, "m")) != nil })

	var commits, changes int
	require.NoError(t, admin.QueryRow(ctx, `SELECT count(*) FILTER (WHERE data ~ '^COMMIT'),
		count(*) FILTER (WHERE data !~ '^(BEGIN|COMMIT)') FROM pg_logical_slot_get_changes('cdc', NULL, NULL)`).Scan(&commits, &changes))
	t.Logf("%d empty transactions", commits)
	require.Zero(t, changes)
}

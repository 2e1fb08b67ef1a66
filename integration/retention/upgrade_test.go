package retention

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// installation is the bin folder of a PostgreSQL version in the cache of .ci/versions.
type installation string

func installed(t *testing.T, major int) installation {
	t.Helper()
	prefix := filepath.Join(cmp.Or(os.Getenv("CACHE"), filepath.Join(os.TempDir(), "txidem-servers")), fmt.Sprint("conda-", major))
	if _, err := os.Stat(filepath.Join(prefix, "complete")); err != nil {
		t.Skipf("needs PostgreSQL %d from conda-forge: install micromamba and run make test/versions", major)
	}
	return installation(filepath.Join(prefix, "bin"))
}

func (bin installation) start(t *testing.T) *pgserver.Local {
	t.Helper()
	t.Setenv("TXIDEM_PGBIN", string(bin))
	return testdb.StartLocal(t, map[string]string{"wal_level": "logical", "fsync": "off", "wal_retrieve_retry_interval": "100ms"})
}

// restore starts a server and loads a dump of another into it.
func (bin installation) restore(from *fixture.World, dumpArgs ...string) *fixture.World {
	t := from.T
	t.Helper()
	server, file := bin.start(t), filepath.Join(t.TempDir(), "dump")
	for _, args := range [][]string{
		append([]string{"pg_dump", "--format=custom", "--file", file, "--dbname", from.Pool.Config().ConnString()}, dumpArgs...),
		{"pg_restore", "--exit-on-error", "--dbname", server.DSN(), file},
	} {
		out, err := exec.CommandContext(t.Context(), filepath.Join(string(bin), args[0]), args[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return worldOn(t, server)
}

// ledger is what a consumer has done so far, on whichever server.
type ledger struct {
	stored    []string      // have a fingerprint and a result
	confirmed []string      // were processed under a lease
	swept     string        // lost its record to a shorter retention
	active    *txidem.Lease // is taken over at each stage
	released  *txidem.Lease // has no record that could remember its token
}

func (l *ledger) work(w *fixture.World) {
	w.T.Helper()
	for range 100 {
		l.stored = append(l.stored, storeNew(w.T, w.Guard))
		lease := takeLease(w.T, w.Guard, idAged(0))
		require.NoError(w.T, lease.Confirm(w.T.Context()))
		l.confirmed = append(l.confirmed, lease.ID())
	}
}

// endLease asserts that the active lease still holds its message, and lets it expire.
func (l *ledger) endLease(w *fixture.World) {
	w.T.Helper()
	_, err := w.Process(l.active.ID())
	require.ErrorIs(w.T, err, txidem.ErrInFlight)
	endLeases(w)
}

// verify redelivers everything.
func (l *ledger) verify(w *fixture.World, stage string) {
	t := w.T
	t.Helper()
	requireStored(t, w.Guard, l.stored...)
	for _, id := range l.confirmed {
		requireDelivery(t, txidem.Duplicate, w.Guard, id)
	}
	active, released := takeLease(t, w.Guard, l.active.ID()), takeLease(t, w.Guard, l.released.ID())
	require.Greater(t, active.Token(), l.active.Token(), stage)
	require.Greater(t, released.Token(), l.released.Token(), stage)
	require.NoError(t, released.Release(t.Context()))
	_, err := w.Process(l.swept)
	require.ErrorIs(t, err, txidem.ErrTooOld, stage)
	effects := w.Count(`SELECT count(*) FROM biz`)
	require.Len(t, l.stored, effects, stage)
	t.Logf("%s, PostgreSQL %s: %d results and fingerprints, %d effects, %d confirmed leases, token %d -> %d",
		stage, w.Setting("server_version"), len(l.stored), effects, len(l.confirmed), l.active.Token(), active.Token())
	l.active, l.released = active, released
}

func TestRecordsSurviveUpgrade(t *testing.T) { //nolint:paralleltest // selects server binaries through the environment
	need.FullRun(t)
	v15, v18 := installed(t, 15), installed(t, 18)
	first := migratedWorldOn(t, v15.start(t))
	first.Exec(`SELECT pg_switch_wal()`) // a restored server's WAL starts lower
	l := &ledger{swept: processedDaysAgo(first), active: takeLease(t, first.Guard, idAged(0)), released: takeLease(t, first.Guard, idAged(0))}
	require.NoError(t, l.released.Release(t.Context()))
	sweepOne(t, first.Pool)
	recorded(first, "filler", 2000, "1 hour")
	l.work(first)

	restored := v15.restore(first)
	require.Equal(t, contents(first, "txidem_messages"), contents(restored, "txidem_messages"))
	l.endLease(restored)
	l.verify(restored, "dump and restore")

	upgraded := v18.restore(restored, "--schema-only")
	replicate(restored, upgraded, func() { l.work(restored) })
	l.endLease(upgraded)
	l.verify(upgraded, "logical replication")

	l.work(upgraded)
	l.endLease(upgraded)
	moveThroughRewrite(upgraded, l)
	l.verify(upgraded, "VACUUM FULL during a move")
}

// replicate copies all tables by logical replication, streams the changes that work makes, and ends the subscription.
func replicate(from, to *fixture.World, work func()) {
	from.T.Helper()
	from.Exec(`CREATE PUBLICATION upgrade FOR ALL TABLES`)
	to.Exec(`CREATE SUBSCRIPTION upgrade CONNECTION '` + from.Pool.Config().ConnString() + `' PUBLICATION upgrade`)
	await.Until(to.T, "the initial copy", func() bool { return to.Count(`SELECT count(*) FROM pg_subscription_rel WHERE srsubstate <> 'r'`) == 0 })
	work()
	want := contents(from, "txidem_messages")
	await.Until(to.T, "equal tables", func() bool { return slices.Equal(want, contents(to, "txidem_messages")) })
	to.Exec(`DROP SUBSCRIPTION upgrade`)
}

// moveThroughRewrite moves the records to a partitioned table. After the first step, a rewrite puts some behind the cursor.
func moveThroughRewrite(w *fixture.World, l *ledger) {
	t := w.T
	t.Helper()
	cfg := newTable(w)
	moving := fixture.NewGuard(t, w.Pool, &cfg)
	w.Exec(`DELETE FROM txidem_messages WHERE message_id LIKE 'filler%'`)
	rewrite := sync.OnceFunc(func() { w.Exec(`VACUUM FULL txidem_messages`) })
	result, err := moving.Move(t.Context(), txidem.MoveOptions{Progress: func(txidem.MoveResult, int64) {
		rewrite()
		requireStored(t, moving, l.stored[0])
		l.stored = append(l.stored, storeNew(t, moving))
	}})
	require.NoError(t, err)
	require.Zero(t, result.Left)
	require.Equal(t, contents(w, "txidem_messages"), contents(w, "partitions"))
	w.Exec(`DROP TABLE txidem_messages, txidem_messages_horizon`)
	cfg.Former = ""
	w.Guard = fixture.NewGuard(t, w.Pool, &cfg)
}

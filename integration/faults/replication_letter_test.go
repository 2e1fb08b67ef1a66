package faults

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func storedIDs(t *testing.T, dsn string) (ids []string) {
	t.Helper()
	letters, err := mustStore(t, newPool(t, dsn)).List(t.Context(), deadletter.Filter{})
	require.NoError(t, err)
	for _, l := range letters {
		ids = append(ids, l.MessageID)
	}
	return ids
}

// Put succeeds only once the standby has the letter, even if an earlier Put has committed it on the primary.
func TestPutWaitsForReplication(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	ctx, admin := t.Context(), connect(t, p.primary.DSN())
	require.NoError(t, fixture.ErrorOf(migrations.Apply(ctx, admin, withDeadLetters)))
	pools := map[string]*pgxpool.Pool{"no warnings": newPool(t, p.dsn+"&client_min_messages=error")}
	for _, mode := range fixture.ExecModes {
		pools[mode.String()] = newPool(t, p.dsn, fixture.ExecMode(mode), fixture.Conns(1))
	}
	store := mustStore(t, newPool(t, p.dsn))
	require.NoError(t, store.Put(ctx, letterOf("before")))

	stopReceiving(t, p)
	stop := p.cancelWaits(t)
	want := []string{"before"}
	for name, pool := range pools {
		require.ErrorIs(t, mustStore(t, pool).Put(ctx, letterOf(name)), txidem.ErrNotReplicated, name)
		require.ErrorIs(t, mustStore(t, pool).Put(ctx, letterOf(name)), txidem.ErrNotReplicated, "%s, repeated", name)
		want = append(want, name)
	}
	stop()
	require.Equal(t, want, storedIDs(t, p.primary.DSN()), "the failed calls committed locally")
	require.Equal(t, want[:1], storedIDs(t, p.standby.DSN()))

	repeated := make(chan error, 1)
	go func() { repeated <- putUntilStored(ctx, store, want[len(want)-1]) }()
	waitFor(t, admin, `SELECT count(*) > 0 `+waitingForStandby)
	resumeReceiving(t, p)
	require.NoError(t, await.Receive(t, "the repeated Put", repeated))
	require.NoError(t, store.Put(ctx, letterOf("after")))
	p.failover(t)
	assert.Equal(t, append(want, "after"), storedIDs(t, p.dsn))
}

// putUntilStored repeats a Put whose COMMIT timed out because the standby was slow to reconnect.
func putUntilStored(ctx context.Context, store *deadletter.Store, id string) error {
	for {
		if err := store.Put(ctx, letterOf(id)); !errors.Is(err, txidem.ErrCommitUnknown) || ctx.Err() != nil {
			return err
		}
	}
}

// A letter that only the old primary had was not acked, so its redelivery stores it on the new one.
func TestPutDuringAFailoverToAStalledStandby(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	ctx, admin := t.Context(), connect(t, p.primary.DSN())
	require.NoError(t, fixture.ErrorOf(migrations.Apply(ctx, admin, withDeadLetters)))
	store := mustStore(t, newPool(t, p.dsn))
	require.NoError(t, store.Put(ctx, letterOf("acked")))

	stopReceiving(t, p)
	result := make(chan error, 1)
	go func() { result <- store.Put(ctx, letterOf("waiting")) }()
	waitFor(t, admin, `SELECT count(*) > 0 `+waitingForStandby)
	require.NoError(t, fixture.ErrorOf(admin.Exec(ctx, `SELECT pg_terminate_backend(pid) `+waitingForStandby)))
	require.ErrorIs(t, await.Receive(t, "the terminated Put", result), txidem.ErrCommitUnknown)

	go func() { result <- store.Put(ctx, letterOf("waiting")) }()
	waitFor(t, admin, `SELECT count(*) > 0 `+waitingForStandby)
	p.failover(t)
	require.ErrorIs(t, await.Receive(t, "the repeated Put", result), txidem.ErrCommitUnknown)
	require.Equal(t, []string{"acked"}, storedIDs(t, p.dsn))
	require.NoError(t, store.Put(ctx, letterOf("waiting")))
	assert.Equal(t, []string{"acked", "waiting"}, storedIDs(t, p.dsn))
}

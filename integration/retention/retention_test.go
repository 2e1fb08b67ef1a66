package retention

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// An expired record makes no duplicate, and of twenty copies that find it one is processed: through every door, in every exec
// mode, at every isolation level, over two pools.
func TestExpiredRecordIsClaimedByOneCopy(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
				oneCopyPerDoor(t, mode, fixture.DefaultIsolation(level))
			})
		})
	}
}

func oneCopyPerDoor(t *testing.T, changes ...any) {
	t.Helper()
	w := fixture.New(t, append(changes, fixture.Expiring, fixture.Conns(10))...)
	other := w.DB.Pool(t, poolChanges(changes)...)
	second := fixture.NewGuard(t, other, &txidem.Config{Consumer: fixture.Consumer, Retention: fixture.Retention})
	for name := range fixture.EntryPoints {
		w.RequireOutcome(txidem.Processed, name, w.OK)
	}
	w.Age(fixture.Retention - time.Minute)
	for name, deliver := range fixture.EntryPoints {
		outcome, err := deliver(t.Context(), w.Guard, w.Pool, name)
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate, outcome, name)
	}
	w.Age(2 * time.Minute)
	for name, deliver := range fixture.EntryPoints {
		counts := fixture.DeliverConcurrently(t, 20, func(i int) (txidem.Outcome, error) {
			if i%2 == 0 {
				return deliver(t.Context(), w.Guard, w.Pool, name)
			}
			return deliver(t.Context(), second, other, name)
		})
		require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 19}, counts, name)
	}
	require.Equal(t, 2*len(fixture.EntryPoints), w.Count(`SELECT count(*) FROM biz`), "effects")
	require.Equal(t, len(fixture.EntryPoints), w.Count(`SELECT count(*) FROM txidem_messages`), "records")
	w.DB.Invariant(t)
}

// poolChanges are those of the changes that are for pools.
func poolChanges(changes []any) []func(*pgxpool.Config) {
	var all []func(*pgxpool.Config)
	for _, change := range changes {
		if change, ok := change.(func(*pgxpool.Config)); ok {
			all = append(all, change)
		}
	}
	return all
}

// A handler that fails leaves the expired record as it was, and the next delivery claims it.
func TestExpiredRecordAfterAFailure(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.Age(2 * fixture.Retention)
	before := w.Count(`SELECT extract(epoch FROM processed_at)::int FROM txidem_messages`)
	_, err := w.Guard.Process(t.Context(), "m", func(context.Context, pgx.Tx) error { return fixture.ErrPoison })
	require.ErrorIs(t, err, fixture.ErrPoison)
	require.Equal(t, before, w.Count(`SELECT extract(epoch FROM processed_at)::int FROM txidem_messages`))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireCalls(2)
}

// A record is removed while copies of its message claim it: by whoever sweeps.
func TestExpiredRecordIsRemovedMeanwhile(t *testing.T) {
	t.Parallel()
	fixture.ForEachEntryPoint(t, func(t *testing.T, deliver fixture.EntryPoint) {
		w := fixture.New(t, fixture.Expiring, fixture.Conns(10))
		for round := range 10 {
			id := fmt.Sprintf("m%d", round)
			w.RequireOutcome(txidem.Processed, id, w.OK)
			w.Exec(`UPDATE txidem_messages SET processed_at = processed_at - interval '1 day' WHERE message_id = $1::text`, id)
			counts := fixture.DeliverConcurrently(t, 8, func(i int) (txidem.Outcome, error) {
				if i == 3 {
					w.Exec(`DELETE FROM txidem_messages WHERE processed_at < now() - interval '2 hours'`)
					return txidem.Duplicate, nil
				}
				return deliver(t.Context(), w.Guard, w.Pool, id)
			})
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 7}, counts)
		}
		require.Equal(t, 20, w.Count(`SELECT count(*) FROM biz`))
		require.Equal(t, 10, w.Count(`SELECT count(*) FROM txidem_messages`))
		w.DB.Invariant(t)
	})
}

// A batch has new messages, duplicates and expired ones, and processes the first and the last.
func TestExpiredRecordsInABatch(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]txidem.BatchOption{"halves": nil, "savepoints": {txidem.WithSavepoints()}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Expiring)
			w.DeliverBatch(w.InsertAll, []string{"e1", "e2", "e3"})
			w.Age(2 * fixture.Retention)
			w.DeliverBatch(w.InsertAll, []string{"d1", "d2"})
			require.Equal(t, []string{"processed", "duplicate", "processed", "poison: e2", "duplicate", "processed", "unguarded"},
				w.DeliverBatch(w.Poisoned("e2"), []string{"e3", "d2", "new", "e2", "d1", "e1", ""}, opts...))
			require.Equal(t, 5+4, w.Count(`SELECT count(*) FROM biz`))
			require.Equal(t, []string{"processed", "duplicate"}, w.DeliverBatch(w.InsertAll, []string{"e2", "e3"}))
		})
	}
}

// The seen-set forgets what has expired, and remembers it again.
func TestExpiredRecordsInTheSeenSet(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	seen := func() bool {
		yes, err := w.Guard.Seen(t.Context(), "m")
		require.NoError(t, err)
		return yes
	}
	require.NoError(t, w.Guard.Remember(t.Context(), "m"))
	require.True(t, seen())
	w.Age(2 * fixture.Retention)
	require.False(t, seen())
	require.NoError(t, w.Guard.Remember(t.Context(), "m"))
	require.True(t, seen())
	w.Age(2 * fixture.Retention)
	require.NoError(t, w.Guard.Forget(t.Context(), "m"))
	require.Zero(t, w.Count(`SELECT count(*) FROM txidem_messages`))
}

package retention

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// theirClaim does what BabelQueue's consumers do to remember a message: a record that is live stays, and one that has expired is
// made anew. It returns a row when it made one.
const theirClaim = `INSERT INTO babelqueue_idempotency AS known (message_id, created_at, expires_at)
VALUES ($1::text, now(), now() + interval '1 hour')
ON CONFLICT (message_id) DO UPDATE SET created_at = now(), expires_at = excluded.expires_at WHERE known.expires_at <= now()
RETURNING 1`

// theirs is a consumer of theirs that claims in the transaction of its effect.
func theirs(ctx context.Context, w *fixture.World, id string) error {
	return pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, theirClaim, id)
		if err != nil || tag.RowsAffected() == 0 {
			return err
		}
		return w.OK(ctx, tx)
	})
}

// newBabelQueue makes a world with a table of theirs, beside txidem's own, and a Guard on it.
func newBabelQueue(t *testing.T, changes ...any) (*fixture.World, *txidem.Guard) {
	t.Helper()
	w := fixture.New(t, changes...)
	_, err := migrations.Apply(t.Context(), w.Pool, &migrations.Config{BabelQueue: true})
	require.NoError(t, err)
	g := fixture.NewGuard(t, w.Pool, &txidem.Config{
		Consumer: fixture.Consumer, Layout: txidem.LayoutBabelQueue, Retention: fixture.Retention,
	})
	require.NoError(t, g.Check(t.Context()))
	return w, g
}

// Sixteen workers deliver the same messages, by their statements and by each door of ours: one effect for each message, and one
// more when the records have expired.
func TestBabelQueuesTableIsShared(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w, g := newBabelQueue(t, mode, fixture.Conns(16))
		const messages = 40
		for lifetime := range 3 {
			workTogether(w, g, 16, fixture.Numbered("m%d", messages))
			require.Equal(t, messages*(lifetime+1), w.Count(`SELECT count(*) FROM biz`))
			require.Equal(t, messages, w.Count(`SELECT count(*) FROM babelqueue_idempotency`))
			w.Exec(`UPDATE babelqueue_idempotency SET expires_at = now() - interval '1 minute'`)
		}
		w.Exec(`UPDATE babelqueue_idempotency SET expires_at = now() - interval '1 hour' WHERE message_id < 'm2'`)
		result, err := g.Sweep(t.Context(), fixture.QuickSweep)
		require.NoError(t, err)
		require.EqualValues(t, messages-w.Count(`SELECT count(*) FROM babelqueue_idempotency`), result.Deleted)
		require.Positive(t, result.Deleted)
		w.DB.Invariant(t)
	})
}

// workTogether has workers deliver the same messages, each in an order of its own: every second one as a consumer of theirs, and
// the others by whichever door comes first.
func workTogether(w *fixture.World, g *txidem.Guard, workers int, ids []string) {
	w.T.Helper()
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			for _, i := range rand.Perm(len(ids)) {
				if worker%2 == 0 {
					assertNoError(w.T, theirs(w.T.Context(), w, ids[i]))
					continue
				}
				for _, deliver := range fixture.EntryPoints {
					_, err := deliver(w.T.Context(), g, w.Pool, ids[i])
					assertNoError(w.T, err)
					break
				}
			}
		})
	}
	all.Wait()
}

func assertNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// Their table is replaced by ours while three kinds of instances are at work: those that use theirs, those that know both, and
// at last those that use ours alone. No id is forgotten, and none expires earlier than it would have.
func TestMoveFromBabelQueue(t *testing.T) {
	t.Parallel()
	w, old := newBabelQueue(t, fixture.Conns(10))
	cfg := txidem.Config{Consumer: fixture.Consumer, Retention: fixture.Retention, Former: "babelqueue_idempotency"}
	over := cfg
	over.Former = ""
	both, last := fixture.NewGuard(t, w.Pool, &cfg), fixture.NewGuard(t, w.Pool, &over)
	ids := 0
	once := func(guards ...*txidem.Guard) {
		for name, deliver := range fixture.EntryPoints {
			id := fmt.Sprintf("m%d", ids)
			ids++
			counts := fixture.DeliverConcurrently(t, 9, func(i int) (txidem.Outcome, error) {
				return deliver(t.Context(), guards[i%len(guards)], w.Pool, id)
			})
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 8}, counts, name)
		}
	}
	once(old)
	require.NoError(t, theirs(t.Context(), w, "theirs"))
	w.Exec(`INSERT INTO babelqueue_idempotency VALUES ('for ever', now() - interval '1 year', NULL), ('over', now(), now())`)
	once(old, both)
	w.Exec(`UPDATE babelqueue_idempotency SET expires_at = now() - interval '1 minute' WHERE message_id = 'm0'`)
	for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
		outcome, err := both.Process(t.Context(), "m0", w.OK)
		require.NoError(t, err)
		require.Equal(t, want, outcome, "its record had expired")
	}
	result, err := both.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	require.Zero(t, result.Left)
	require.Positive(t, result.Copied)
	once(both, last)
	for i := range ids {
		outcome, err := last.Process(t.Context(), fmt.Sprintf("m%d", i), w.OK)
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate, outcome)
	}
	w.Age(30 * time.Minute)
	for id, want := range map[string]txidem.Outcome{
		"theirs": txidem.Duplicate, "for ever": txidem.Duplicate, "over": txidem.Processed,
	} {
		outcome, err := last.Process(t.Context(), id, w.OK)
		require.NoError(t, err)
		require.Equal(t, want, outcome, id)
	}
	w.DB.Invariant(t)
}

func TestBabelQueuesTableHasNoRoom(t *testing.T) {
	t.Parallel()
	w, g := newBabelQueue(t)
	_, _, err := g.Lease(t.Context(), "m", time.Minute)
	require.ErrorIs(t, err, txidem.ErrMisuse)
	_, err = g.Process(t.Context(), "m", w.OK, txidem.WithFingerprint([]byte{1}))
	require.ErrorIs(t, err, txidem.ErrMisuse)
	_, _, err = txidem.ProcessResult(t.Context(), g, "m", w.Charge)
	require.ErrorIs(t, err, txidem.ErrMisuse)
	require.Zero(t, w.Count(`SELECT count(*) FROM biz`))
	_, err = migrations.SQL(&migrations.Config{BabelQueue: true, PartitionBy: migrations.Day})
	require.Error(t, err)
}

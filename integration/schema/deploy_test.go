package schema

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// A program that is deployed before its migration: on a table of version 2 it does all that needs no column of version 3,
// and says of the rest that a migration is missing. When that comes, the rest works at once, on the same connections.
func TestDeployedBeforeItsMigration(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode, fixture.Expiring)
		downTo(w, 2, nil)
		useOldWays(w)
		for name, deliver := range newWays(w) {
			require.ErrorContains(t, deliver(), "not all migrations are applied", name)
		}
		require.Zero(t, w.Count(`SELECT count(*) FROM txidem_messages`), "what was refused has left nothing")

		report, err := migrations.Apply(t.Context(), w.Pool, nil)
		require.NoError(t, err)
		require.Equal(t, 2, report.From)
		useNewWays(w)
		useOldWays(w)
		w.DB.Invariant(t)
	})
}

// useOldWays does all that a table of version 2 has the columns for, and leaves no record.
func useOldWays(w *fixture.World) {
	w.T.Helper()
	ctx := w.T.Context()
	require.NoError(w.T, w.Guard.Check(ctx))
	effects := w.Count(`SELECT count(*) FROM biz`)
	for range 2 { // the second time over records that have expired
		for name, deliver := range fixture.EntryPoints {
			for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
				outcome, err := deliver(ctx, w.Guard, w.Pool, name)
				require.NoError(w.T, err, name)
				require.Equal(w.T, want, outcome, name)
			}
		}
		w.Age(2 * fixture.Retention)
	}
	require.NoError(w.T, w.Guard.Remember(ctx, "remembered"))
	w.RequireSeen(true, "remembered")
	require.NoError(w.T, w.Guard.Forget(ctx, "remembered"))
	w.RequireSeen(false, "remembered")
	for range 2 {
		outcome, err := w.Guard.Replay(ctx, "replayed", w.OK)
		require.NoError(w.T, err)
		require.Equal(w.T, txidem.Processed, outcome)
	}
	removed, err := w.Guard.ForgetMany(ctx, []string{"replayed"})
	require.NoError(w.T, err)
	require.EqualValues(w.T, 1, removed)
	require.Equal(w.T, effects+2*len(fixture.EntryPoints)+2, w.Count(`SELECT count(*) FROM biz`), "effects")

	swept, err := w.Guard.Sweep(ctx, fixture.QuickSweep)
	require.NoError(w.T, err)
	require.EqualValues(w.T, len(fixture.EntryPoints), swept.Deleted)
	require.Zero(w.T, w.Count(`SELECT count(*) FROM txidem_messages`), "records")
}

// newWays are the ways that need the columns of version 3, each for a message of its own.
func newWays(w *fixture.World) map[string]func() error {
	ctx := w.T.Context()
	return map[string]func() error{
		"WrapLease": func() error {
			send := func(ctx context.Context, l *txidem.Lease, _ string) error { return l.Extend(ctx, time.Hour) }
			return txidem.WrapLease(w.Guard, time.Minute, fixture.Itself, send)(ctx, "mail")
		},
		"Claim": func() error {
			if free, err := w.Guard.Claim(ctx, "claimed"); err != nil || !free {
				return err
			}
			return w.Guard.Release(ctx, "claimed")
		},
		"WithFingerprint": func() error {
			_, err := w.Guard.Process(ctx, "printed", w.OK, txidem.WithFingerprint([]byte("sum")))
			return err
		},
		"ProcessResult": func() error {
			answer := func(ctx context.Context, tx pgx.Tx) (string, error) { return "done", w.OK(ctx, tx) }
			result, _, err := txidem.ProcessResult(ctx, w.Guard, "answered", answer)
			require.Equal(w.T, err == nil, result == "done")
			return err
		},
	}
}

// useNewWays delivers a message and a copy of it by each of the new ways, and removes the records.
func useNewWays(w *fixture.World) {
	w.T.Helper()
	for name, deliver := range newWays(w) {
		for range 2 {
			require.NoError(w.T, deliver(), name)
		}
	}
	removed, err := w.Guard.ForgetMany(w.T.Context(), []string{"mail", "claimed", "printed", "answered"})
	require.NoError(w.T, err)
	require.EqualValues(w.T, 3, removed, "of all but the one that was released")
}

package records

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A message with the id of another and other content is refused, through every door. Without a fingerprint on either side it
// is a duplicate.
func TestFingerprint(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		for layout, changes := range map[string][]any{
			"plain": {mode}, "expiring": {mode, fixture.Expiring, fixture.MadeAt(time.Now())},
			"partitioned": {mode, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now())},
		} {
			t.Run(layout, func(t *testing.T) {
				t.Parallel()
				w := fixture.New(t, changes...)
				for name, deliver := range printedDoors(w) {
					comparePrints(w, name, deliver)
				}
				w.DB.Invariant(t)
			})
		}
	})
}

func comparePrints(w *fixture.World, name string, deliver func(id string, sum []byte) (txidem.Outcome, error)) {
	w.T.Helper()
	for _, step := range []struct {
		sum  string
		want txidem.Outcome
	}{{"one", txidem.Processed}, {"one", txidem.Duplicate}, {"other", 0}, {"", txidem.Duplicate}} {
		outcome, err := deliver(name, []byte(step.sum))
		require.Equal(w.T, step.want, outcome, "%s %q: %v", name, step.sum, err)
		if step.want == 0 {
			require.ErrorIs(w.T, err, txidem.ErrFingerprintMismatch, name)
			require.False(w.T, txidem.Retryable(err), name)
		}
	}
	if name == "ProcessResult" {
		return // which wants a result that is not there
	}
	w.RequireOutcome(txidem.Processed, "without "+name, w.OK)
	outcome, err := deliver("without "+name, []byte("one"))
	require.NoError(w.T, err)
	require.Equal(w.T, txidem.Duplicate, outcome, name)
}

// printedDoors are the ways to deliver a message with its fingerprint.
func printedDoors(w *fixture.World) map[string]func(id string, sum []byte) (txidem.Outcome, error) {
	ctx := w.T.Context()
	return map[string]func(string, []byte) (txidem.Outcome, error){
		"Process": func(id string, sum []byte) (txidem.Outcome, error) {
			return w.Guard.Process(ctx, id, w.OK, txidem.WithFingerprint(sum))
		},
		"Pipeline": func(id string, sum []byte) (txidem.Outcome, error) {
			return w.Guard.Pipeline(ctx, id, w.QueueOne, txidem.WithFingerprint(sum))
		},
		"ProcessBatch": func(id string, sum []byte) (txidem.Outcome, error) {
			results := w.Guard.ProcessBatch(ctx, []string{id, id + " next to it"}, fixture.InsertRows,
				txidem.WithFingerprints([][]byte{sum, nil}))
			return results[0].Outcome, results[0].Err
		},
		"ProcessResult": func(id string, sum []byte) (txidem.Outcome, error) {
			_, outcome, err := txidem.ProcessResult(ctx, w.Guard, id, w.Charge, txidem.WithFingerprint(sum))
			return outcome, err
		},
		"Lease": func(id string, sum []byte) (txidem.Outcome, error) {
			l, outcome, err := w.Guard.Lease(ctx, id, time.Minute, txidem.WithFingerprint(sum))
			if outcome == txidem.Claimed {
				return txidem.Processed, l.Confirm(ctx)
			}
			return outcome, err
		},
		"ClaimTx": func(id string, sum []byte) (outcome txidem.Outcome, err error) {
			err = pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error {
				outcome, err = w.Guard.ClaimTx(ctx, tx, id, txidem.WithFingerprint(sum))
				return err
			})
			return asProcessed(outcome), err
		},
		"ClaimSQL": func(id string, sum []byte) (txidem.Outcome, error) {
			db := stdlib.OpenDBFromPool(w.Pool)
			defer db.Close() //nolint:errcheck // its connections are the pool's
			tx, err := db.BeginTx(ctx, nil)
			require.NoError(w.T, err)
			defer tx.Commit() //nolint:errcheck // rolls back after an error
			outcome, err := w.Guard.ClaimSQL(ctx, tx, id, txidem.WithFingerprint(sum))
			return asProcessed(outcome), err
		},
	}
}

func asProcessed(o txidem.Outcome) txidem.Outcome {
	if o == txidem.Claimed {
		return txidem.Processed
	}
	return o
}

// The wrappers get the fingerprint from the message. In a batch each message has its own result.
func TestFingerprintOf(t *testing.T) {
	t.Parallel()
	type message struct{ id, content string }
	id := func(m message) string { return m.id }
	w := fixture.New(t)
	sum := txidem.FingerprintOf(func(m message) []byte { return []byte(m.content) })
	one := txidem.Wrap(w.Guard, id, func(ctx context.Context, tx pgx.Tx, _ message) error { return w.OK(ctx, tx) }, sum)
	require.NoError(t, one(t.Context(), message{"m", "a"}))
	require.ErrorIs(t, one(t.Context(), message{"m", "b"}), txidem.ErrFingerprintMismatch)
	batch := txidem.WrapBatch(w.Guard, id, func(ctx context.Context, tx pgx.Tx, fresh []message) error {
		for range fresh {
			if err := w.OK(ctx, tx); err != nil {
				return err
			}
		}
		return nil
	}, sum)
	results := batch(t.Context(), []message{{"m", "a"}, {"m", "b"}, {"n", "a"}, {"n", "b"}, {"n", "a"}, {"k", ""}})
	require.Equal(t, txidem.Duplicate, results[0].Outcome)
	require.ErrorIs(t, results[1].Err, txidem.ErrInFlight, "it is looked at when the first has its result")
	require.Equal(t, txidem.Processed, results[2].Outcome)
	require.ErrorIs(t, results[3].Err, txidem.ErrInFlight)
	require.Equal(t, txidem.Duplicate, results[4].Outcome)
	require.Equal(t, txidem.Processed, results[5].Outcome)
	require.ErrorIs(t, batch(t.Context(), []message{{"n", "b"}})[0].Err, txidem.ErrFingerprintMismatch)
	require.Panics(t, func() {
		txidem.Wrap(w.Guard, fixture.Itself, func(context.Context, pgx.Tx, string) error { return nil }, sum)
	})
	require.Panics(t, func() { txidem.WrapSeen(w.Guard, id, func(context.Context, message) error { return nil }, sum) })
}

func TestFingerprintIsRefused(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, err := w.Guard.Process(t.Context(), "m", w.OK, txidem.WithFingerprint(bytes.Repeat([]byte("x"), txidem.MaxFingerprint+1)))
	require.ErrorIs(t, err, txidem.ErrMisuse)
	require.ErrorContains(t, err, "at most 64")
	for _, r := range w.Guard.ProcessBatch(t.Context(), []string{"a", "b"}, fixture.InsertRows, txidem.WithFingerprints([][]byte{{1}})) {
		require.ErrorIs(t, r.Err, txidem.ErrMisuse)
	}
	w.RequireEffects(0)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
}

package records

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func sqlGuard(w *fixture.World) *txidem.Guard {
	db := stdlib.OpenDBFromPool(w.Pool)
	w.T.Cleanup(func() { _ = db.Close() })
	g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
	require.NoError(w.T, err)
	return g
}

func guardWith(w *fixture.World, layout txidem.Layout) *txidem.Guard {
	return fixture.NewGuard(w.T, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Layout: layout})
}

var fingerprintOfID = txidem.FingerprintOf(func(id string) []byte { return []byte(id) })

func doNothing[T, M any](context.Context, T, M) error { return nil }

func TestWrappersRejectSetupProblems(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	babelQueue, partitioned := guardWith(w, txidem.LayoutBabelQueue), guardWith(w, txidem.LayoutPartitioned)
	for name, wrap := range map[string]func(*txidem.Guard, txidem.Option){
		"Wrap":         func(g *txidem.Guard, o txidem.Option) { txidem.Wrap(g, fixture.Itself, doNothing, o) },
		"WrapBatch":    func(g *txidem.Guard, o txidem.Option) { txidem.WrapBatch(g, fixture.Itself, doNothing, o) },
		"WrapPipeline": func(g *txidem.Guard, o txidem.Option) { txidem.WrapPipeline(g, fixture.Itself, doNothing, o) },
	} {
		assert.Panics(t, func() { wrap(sqlGuard(w), nil) }, "%s over NewSQL", name)
		assert.Panics(t, func() { wrap(&txidem.Guard{}, nil) }, "%s over a zero Guard", name)
		assert.Panics(t, func() { wrap(babelQueue, fingerprintOfID) }, "%s without a fingerprint column", name)
		assert.Panics(t, func() { wrap(partitioned, nil) }, "%s without message times", name)
		assert.NotPanics(t, func() { wrap(babelQueue, nil) }, name)
	}
	assert.Panics(t, func() { txidem.WrapLease(partitioned, txidem.MinLease, fixture.Itself, doNothing) })
	assert.Panics(t, func() {
		txidem.WrapSeen(partitioned, fixture.Itself, func(context.Context, string) error { return nil })
	})
}

func TestSetupProblemsAreRedelivered(t *testing.T) {
	t.Parallel()
	w, ctx := fixture.New(t), t.Context()
	_, err := migrations.Apply(ctx, w.Pool, &migrations.Config{BabelQueue: true})
	require.NoError(t, err)
	babelQueue, overSQL := guardWith(w, txidem.LayoutBabelQueue), sqlGuard(w)

	errs := map[string]error{}
	_, errs["Process over NewSQL"] = overSQL.Process(ctx, "m", w.OK)
	_, errs["Pipeline over NewSQL"] = overSQL.Pipeline(ctx, "m", w.QueueOne)
	errs["batch over NewSQL"] = overSQL.ProcessBatch(ctx, []string{"m"}, fixture.InsertRows)[0].Err
	_, errs["zero Guard"] = new(txidem.Guard).Process(ctx, "m", w.OK)
	_, errs["no fingerprint column"] = babelQueue.Process(ctx, "m", w.OK, txidem.WithFingerprint([]byte{1}))
	_, _, errs["no result column"] = txidem.ProcessResult(ctx, babelQueue, "m", w.Charge)
	_, _, errs["no lease columns"] = babelQueue.Lease(ctx, "m", txidem.MinLease)
	_, _, errs["lease too short"] = w.Guard.Lease(ctx, "m", 30)
	_, errs["option of a wrapper"] = w.Guard.Process(ctx, "m", w.OK, fingerprintOfID)
	_, errs["fingerprint not hashed"] = w.Guard.Process(ctx, "m", w.OK, txidem.WithFingerprint(make([]byte, 100)))
	_, errs["nil handler"] = w.Guard.Process(ctx, "m", nil)
	_, errs["Replay, nil handler"] = w.Guard.Replay(ctx, "m", nil)
	for name, err := range errs {
		require.ErrorIs(t, err, txidem.ErrMisuse, name)
		assert.Equal(t, "redeliver", txidem.Settle(err, 1).Action.String(), name)
	}
	w.RequireCalls(0)

	_, err = w.Guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		_ = tx.Commit(ctx)
		return errs["nil handler"]
	})
	require.False(t, txidem.Retryable(err), "a setup problem does not hide the handler's own misuse")
}

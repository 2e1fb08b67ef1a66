package main

import (
	"cmp"
	"context"
	"database/sql"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

// delivery is one message on its way through an entry point.
type delivery struct {
	app
	g     *txidem.Guard
	id    string
	sum   []byte // the fingerprint, if any
	fail  error  // returned by the handler
	calls int
}

type entryPoint func(context.Context, *delivery) (txidem.Outcome, error)

var entryPoints = map[string]entryPoint{
	"Process": func(ctx context.Context, d *delivery) (txidem.Outcome, error) {
		return d.g.Process(ctx, d.id, work[pgx.Tx](d), d.options()...)
	},
	"Pipeline": func(ctx context.Context, d *delivery) (txidem.Outcome, error) {
		return d.g.Pipeline(ctx, d.id, work[*pgx.Batch](d), d.options()...)
	},
	"RunSQL": func(ctx context.Context, d *delivery) (txidem.Outcome, error) {
		return txidem.RunSQL(ctx, d.db, nil, d.g, d.id, work[*sql.Tx](d), d.options()...)
	},
	"ProcessBatch":  processBatch,
	"ProcessResult": processResult,
	"ClaimTx":       claimTx,
	"ClaimSQL":      claimSQL,
	"Lease":         takeLease,
	"Wrap": wrapper(func(d *delivery, opts []txidem.Option) handler {
		return txidem.Wrap(d.g, idOf, workOn[pgx.Tx], opts...)
	}),
	"WrapPipeline": wrapper(func(d *delivery, opts []txidem.Option) handler {
		return txidem.WrapPipeline(d.g, idOf, workOn[*pgx.Batch], opts...)
	}),
	"WrapLease": wrapper(func(d *delivery, opts []txidem.Option) handler {
		return txidem.WrapLease(d.g, time.Hour, idOf, workOn[*txidem.Lease], opts...)
	}),
	"WrapSeen": wrapper(func(d *delivery, opts []txidem.Option) handler {
		return txidem.WrapSeen(d.g, idOf, work[*delivery](d), opts...)
	}),
	"WrapClaim": wrapper(func(d *delivery, opts []txidem.Option) handler {
		return txidem.WrapClaim(d.g, idOf, work[*delivery](d), opts...)
	}),
	"WrapBatch": wrapper(func(d *delivery, opts []txidem.Option) handler {
		handle := txidem.WrapBatch(d.g, idOf, batchWork[*delivery](d), batchOptions(opts)...)
		return func(ctx context.Context, d *delivery) error { return handle(ctx, []*delivery{d})[0].Err }
	}),
}

// report delivers the message and prints the result. Some misuses of options panic, which is behavior too.
func (a app) report(ctx context.Context, name string, enter entryPoint, d delivery) {
	defer func() {
		if recover() != nil {
			fact(name).is("panic")
		}
	}()
	d.app = a
	outcome, err := enter(ctx, &d)
	fact(name).is(outcome, "calls:", d.calls, err)
}

type handler = func(context.Context, *delivery) error

// wrapper adapts a Wrap function, which reports its outcome to the observer only.
func wrapper(wrap func(*delivery, []txidem.Option) handler) entryPoint {
	return func(ctx context.Context, d *delivery) (outcome txidem.Outcome, err error) {
		observe := txidem.WithObserver(func(_ context.Context, e txidem.DeliveryEvent) { outcome = e.Outcome })
		opts := withSum(d, txidem.FingerprintOf(func(d *delivery) []byte { return d.sum }))
		err = wrap(d, append(opts, observe))(ctx, d)
		return outcome, err
	}
}

// withSum returns the fingerprint option if the message has a fingerprint.
func withSum[O txidem.BatchOption](d *delivery, option O) []O {
	if d.sum == nil {
		return nil
	}
	return []O{option}
}

func (d *delivery) options() []txidem.Option { return withSum(d, txidem.WithFingerprint(d.sum)) }

func idOf(d *delivery) string { return d.id }

func workOn[T any](_ context.Context, _ T, d *delivery) error {
	d.calls++
	return d.fail
}

func work[T any](d *delivery) func(context.Context, T) error {
	return func(ctx context.Context, via T) error { return workOn(ctx, via, d) }
}

func batchWork[M any](d *delivery) func(context.Context, pgx.Tx, []M) error {
	return func(ctx context.Context, tx pgx.Tx, _ []M) error { return workOn(ctx, tx, d) }
}

func batchOptions(opts []txidem.Option) (batch []txidem.BatchOption) {
	for _, opt := range opts {
		batch = append(batch, opt)
	}
	return batch
}

func processBatch(ctx context.Context, d *delivery) (txidem.Outcome, error) {
	result := d.g.ProcessBatch(ctx, []string{d.id}, batchWork[int](d), withSum(d, txidem.WithFingerprints([][]byte{d.sum}))...)[0]
	return result.Outcome, result.Err
}

func processResult(ctx context.Context, d *delivery) (txidem.Outcome, error) {
	handle := func(ctx context.Context, tx pgx.Tx) (int, error) { return 1, workOn(ctx, tx, d) }
	_, outcome, err := txidem.ProcessResult(ctx, d.g, d.id, handle, d.options()...)
	return outcome, err
}

func claimTx(ctx context.Context, d *delivery) (outcome txidem.Outcome, err error) {
	err = pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) error {
		outcome, err = d.g.ClaimTx(ctx, tx, d.id, d.options()...)
		return cmp.Or(err, d.fail)
	})
	return outcome, err
}

func claimSQL(ctx context.Context, d *delivery) (txidem.Outcome, error) {
	tx := must(d.db.Begin())
	defer func() { _ = tx.Rollback() }()
	outcome, err := d.g.ClaimSQL(ctx, tx, d.id, d.options()...)
	if err := cmp.Or(err, d.fail); err != nil {
		return outcome, err
	}
	return outcome, tx.Commit()
}

func takeLease(ctx context.Context, d *delivery) (txidem.Outcome, error) {
	lease, outcome, err := d.g.Lease(ctx, d.id, time.Hour, d.options()...)
	switch {
	case lease == nil:
		return outcome, err
	case d.fail != nil:
		return outcome, lease.Release(ctx)
	default:
		return outcome, lease.Confirm(ctx)
	}
}

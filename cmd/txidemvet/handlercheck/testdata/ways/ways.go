// Package ways gives handlers to txidem in every way that there is.
package ways

import (
	"context"
	"database/sql"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	rivertx "github.com/txidem/txidem-go/contrib/river"
	"github.com/txidem/txidem-go/txidem"
)

var (
	pool  *pgxpool.Pool
	guard *txidem.Guard
)

func id(m string) string { return m }

func save(ctx context.Context) error {
	_, err := pool.Exec(ctx, `INSERT INTO charges VALUES (1)`)
	return err
}

func doors(ctx context.Context, db *sql.DB, m *idempotent.Middleware) {
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error { return save(ctx) })                            // want `calls save, which uses pool outside`
	_, _ = guard.Replay(ctx, "m", func(ctx context.Context, tx pgx.Tx) error { return save(ctx) })                             // want `calls save, which uses pool outside`
	_, _ = guard.Pipeline(ctx, "m", func(ctx context.Context, b *pgx.Batch) error { return save(ctx) })                        // want `calls save, which uses pool outside`
	guard.ProcessBatch(ctx, nil, func(ctx context.Context, tx pgx.Tx, _ []int) error { return save(ctx) })                     // want `calls save, which uses pool outside`
	txidem.Wrap(guard, id, func(ctx context.Context, tx pgx.Tx, _ string) error { return save(ctx) })                          // want `calls save, which uses pool outside`
	txidem.WrapPipeline(guard, id, func(ctx context.Context, b *pgx.Batch, _ string) error { return save(ctx) })               // want `calls save, which uses pool outside`
	txidem.WrapBatch(guard, id, func(ctx context.Context, tx pgx.Tx, _ []string) error { return save(ctx) })                   // want `calls save, which uses pool outside`
	_, _, _ = txidem.ProcessResult(ctx, guard, "m", func(ctx context.Context, tx pgx.Tx) (int, error) { return 0, save(ctx) }) // want `calls save, which uses pool outside`
	_, _ = txidem.RunSQL(ctx, db, nil, guard, "m", func(ctx context.Context, tx *sql.Tx) error { return save(ctx) })           // want `calls save, which uses pool outside`
	m.Handle(func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error { return save(r.Context()) })                       // want `calls save, which uses pool outside`
}

type service struct{}

func (service) method(ctx context.Context, _ pgx.Tx) error    { return save(ctx) } // want `calls save, which uses pool outside`
func (*service) wrapped(ctx context.Context, _ pgx.Tx) error  { return save(ctx) } // want `calls save, which uses pool outside`
func generic[T any](ctx context.Context, _ pgx.Tx, _ T) error { return save(ctx) } // want `calls save, which uses pool outside`
func helper(ctx context.Context, _ pgx.Tx, _ int) error       { return save(ctx) } // want `calls save, which uses pool outside`
func nobodys(ctx context.Context, _ pgx.Tx) error             { return save(ctx) }

type job struct{}

func (job) Kind() string { return "job" }

type worker struct{ river.WorkerDefaults[job] }

func (*worker) Work(ctx context.Context, _ pgx.Tx, _ *river.Job[job]) error { return save(ctx) } // want `calls save, which uses pool outside`

func made() txidem.Handler {
	return func(ctx context.Context, _ pgx.Tx) error { return save(ctx) } // want `calls save, which uses pool outside`
}

// deliver is a wrapper of the program's own.
func deliver(ctx context.Context, h func(context.Context, pgx.Tx) error) error {
	_, err := guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error { return h(ctx, tx) })
	return err
}

func found(ctx context.Context) {
	local := func(ctx context.Context, _ pgx.Tx) error { return save(ctx) } // want `calls save, which uses pool outside`
	_, _ = guard.Process(ctx, "m", local)
	_, _ = guard.Process(ctx, "m", service{}.method)
	_, _ = guard.Process(ctx, "m", made())
	txidem.Wrap(guard, id, generic[string])
	_ = rivertx.Wrap(guard, job.Kind, &worker{})
	_ = deliver(ctx, new(service).wrapped)
	_ = deliver(ctx, func(ctx context.Context, tx pgx.Tx) error { return helper(ctx, tx, 1) })
}

func ignored(ctx context.Context) {
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		return save(ctx) //txidem:ignore save is for another database
	})
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		//txidem:ignore save is for another database
		return save(ctx)
	})
}

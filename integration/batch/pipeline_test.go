package batch

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

func TestPipeline(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequirePipeline(txidem.Processed, "m", w.QueueOne)
	w.RequirePipeline(txidem.Duplicate, "m", w.QueueOne)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireOutcome(txidem.Processed, "n", w.OK)
	w.RequirePipeline(txidem.Duplicate, "n", w.QueueOne)
	w.RequireEffects(2)
}

// A pipeline whose statements need a transaction block, or have callbacks, is one transaction all the same.
func TestPipelineForms(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	var v string
	for name, fn := range map[string]txidem.PipelineHandler{
		"statements": w.QueueOne,
		"savepoint": func(ctx context.Context, b *pgx.Batch) error {
			b.Queue(`SAVEPOINT a`)
			b.Queue(`INSERT INTO biz (v) VALUES ('undone')`)
			b.Queue(`ROLLBACK TO a`)
			return w.QueueOne(ctx, b)
		},
		"callback": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ($1) RETURNING v`, "ok").QueryRow(func(row pgx.Row) error { return row.Scan(&v) })
			return nil
		},
		"named arguments": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES (@v)`, pgx.NamedArgs{"v": "ok"})
			return nil
		},
		"semicolon": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ('ok');`)
			return nil
		},
		"nothing queued": func(context.Context, *pgx.Batch) error { return nil },
	} {
		w.RequirePipeline(txidem.Processed, name, fn)
		w.RequirePipeline(txidem.Duplicate, name, fn)
	}
	require.Equal(t, "ok", v)
	require.Equal(t, 5, w.Count(`SELECT count(*) FROM biz WHERE v = 'ok'`))
	require.Equal(t, 5, w.Count(`SELECT count(*) FROM biz`))
	w.DB.Invariant(t)
}

// An error of a statement, of a callback or of the handler rolls everything back and leaves the id free.
func TestPipelineFails(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	mine := errors.New("mine")
	for name, fn := range map[string]txidem.PipelineHandler{
		"first": func(_ context.Context, b *pgx.Batch) error { b.Queue(`SELECT 1/0`); b.Queue(`SELECT 1`); return nil },
		"last": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ('x')`)
			b.Queue(`SELECT 1/0`)
			return nil
		},
		"syntax":   func(_ context.Context, b *pgx.Batch) error { b.Queue(`SELEC 1`); return nil },
		"table":    func(_ context.Context, b *pgx.Batch) error { b.Queue(`INSERT INTO nowhere VALUES (1)`); return nil },
		"argument": func(_ context.Context, b *pgx.Batch) error { b.Queue(`SELECT $1::int`, make(chan int)); return nil },
		"callback": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ('x')`).Exec(func(pgconn.CommandTag) error { return mine })
			return nil
		},
		"handler": func(_ context.Context, b *pgx.Batch) error { b.Queue(`INSERT INTO biz (v) VALUES ('x')`); return mine },
		"control": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ('x')`)
			b.Queue(`commit`)
			return nil
		},
		"call": func(_ context.Context, b *pgx.Batch) error {
			b.Queue(`INSERT INTO biz (v) VALUES ('x')`)
			b.Queue(`DO $$BEGIN COMMIT; END$$`)
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			outcome, err := w.Guard.Pipeline(t.Context(), "m", fn)
			t.Log(err)
			require.Error(t, err)
			require.Zero(t, outcome)
			require.Equal(t, 0, w.Count(`SELECT count(*) FROM biz`))
			require.Equal(t, 0, w.Count(`SELECT count(*) FROM txidem_messages`))
		})
	}
	w.RequirePipeline(txidem.Processed, "m", w.QueueOne)
	w.RequireEffects(1)
}

// An error names the statement and the next step.
func TestPipelineErrorsSayWhichStatement(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for sql, want := range map[string]string{
		"INSERT INTO nowhere VALUES (1)": "statement 2 of the pipeline was not sent",
		"SELECT 1/0":                     "statement 2 of the pipeline: ERROR: division by zero",
		"rollback":                       "statement 2 of the pipeline is ROLLBACK: remove it",
		"copy biz from stdin":            "statement 2 of the pipeline is COPY FROM STDIN",
	} {
		_, err := w.Guard.Pipeline(t.Context(), "m", func(ctx context.Context, b *pgx.Batch) error {
			defer b.Queue(sql)
			return w.QueueOne(ctx, b)
		})
		require.ErrorContains(t, err, want)
	}
	w.RequireEffects(0)
}

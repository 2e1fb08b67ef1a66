package batch

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// The text of a statement that a QueryRewriter makes may be empty.
func TestPipelineWithAStatementOfARewriter(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode)
		w.RequirePipeline(txidem.Processed, "m", func(_ context.Context, b *pgx.Batch) error {
			b.Queue("", fixture.RewriteTo(`INSERT INTO biz (v) VALUES ('ok')`))
			return nil
		})
		w.RequireEffects(1)
	})
}

// A pipeline that runs again, since its COMMIT did not arrive, is looked at as the first time.
func TestPipelineAfterALostCommit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		again func(b *pgx.Batch)
		want  error
	}{
		"queued in a callback": {func(b *pgx.Batch) {
			b.Queue(`SELECT 1`).QueryRow(func(row pgx.Row) error {
				b.Queue(`INSERT INTO biz (v) VALUES ('late')`)
				return row.Scan(new(int))
			})
		}, txidem.ErrMisuse},
		"COPY FROM STDIN": {func(b *pgx.Batch) { b.Queue(`COPY biz (v) FROM STDIN`) }, txidem.ErrMisuse},
		"COMMIT":          {func(b *pgx.Batch) { b.Queue(`COMMIT`) }, txidem.ErrTxControl},
		"a blank":         {func(b *pgx.Batch) { b.Queue(`-- nothing`) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			through := w.ThroughProxy(txidem.Config{}, pgproxy.ToServer, fixture.ExecMode(pgx.QueryExecModeSimpleProtocol))
			_, err := through.Guard.Pipeline(t.Context(), "m", func(_ context.Context, b *pgx.Batch) error {
				if w.Calls.Add(1) > 1 {
					c.again(b)
				}
				b.Queue(`INSERT INTO biz (v) VALUES ('x') RETURNING 1`).QueryRow(func(row pgx.Row) error {
					through.Armed.Store(w.Calls.Load() == 1) // the next message to the server is COMMIT
					return row.Scan(new(int))
				})
				return nil
			})
			require.ErrorIs(t, err, c.want)
			w.RequireCalls(2)
			w.RequireEffects(map[bool]int{true: 1, false: 0}[c.want == nil])
		})
	}
}

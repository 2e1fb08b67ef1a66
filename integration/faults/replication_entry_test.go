package faults

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// client is one process's access to the database.
type client struct {
	g       *txidem.Guard
	pool    *pgxpool.Pool
	pgx, pq *sql.DB
}

func newClient(t *testing.T, dsn string, changes ...func(*pgxpool.Config)) *client {
	t.Helper()
	c := &client{pool: newPool(t, dsn, changes...)}
	c.g = fixture.NewGuard(t, c.pool, &txidem.Config{Consumer: consumer})
	c.pgx = fixture.SQLDrivers["pgx"](t, c.pool.Config().ConnConfig)
	c.pq = fixture.SQLDrivers["pq"](t, c.pool.Config().ConnConfig)
	t.Cleanup(func() {
		require.NoError(t, c.pgx.Close())
		require.NoError(t, c.pq.Close())
	})
	return c
}

// entryPoint delivers a message. nil is an ack.
type entryPoint func(ctx context.Context, c *client, id string) error

// quietTransfer is a transfer that also suppresses the server's warnings.
const quietTransfer = `WITH debit AS (INSERT INTO debits VALUES ($1::text)), credit AS (INSERT INTO credits VALUES ($1::text))
SELECT set_config('client_min_messages', 'error', true)`

func transferQuietly(ctx context.Context, tx pgx.Tx, id string) error {
	return fixture.ErrorOf(tx.Exec(ctx, quietTransfer, id))
}

// transactionalEntryPoints make one transfer per message, and follow a failover.
var transactionalEntryPoints = map[string]entryPoint{
	"Process": func(ctx context.Context, c *client, id string) error {
		return txidem.Wrap(c.g, fixture.Itself, transferQuietly)(ctx, id)
	},
	"Pipeline":           pipelineWith(func(*pgx.Batch) {}),
	"Pipeline, block":    pipelineWith(func(b *pgx.Batch) { b.Queue(`SET LOCAL client_min_messages = error`) }),
	"Pipeline, callback": pipelineWith(func(b *pgx.Batch) { b.Queue(`SELECT 1`).Query(pgx.Rows.Err) }),
	"ProcessBatch": func(ctx context.Context, c *client, id string) error {
		return c.g.ProcessBatch(ctx, []string{id, id}, func(ctx context.Context, tx pgx.Tx, _ []int) error {
			return transferQuietly(ctx, tx, id)
		})[1].Err
	},
	"ProcessResult": func(ctx context.Context, c *client, id string) error {
		_, _, err := txidem.ProcessResult(ctx, c.g, id, func(ctx context.Context, tx pgx.Tx) (string, error) {
			return id, transferQuietly(ctx, tx, id)
		})
		return err
	},
	"RunSQL": func(ctx context.Context, c *client, id string) error { return c.runSQL(ctx, c.pgx, id) },
}

// otherEntryPoints are the remaining ones that commit by themselves.
var otherEntryPoints = map[string]entryPoint{
	"RunSQL, pq": func(ctx context.Context, c *client, id string) error { return c.runSQL(ctx, c.pq, id) },
	"Replay": func(ctx context.Context, c *client, id string) error {
		return fixture.ErrorOf(c.g.Replay(ctx, id, transferOf(id)))
	},
	"no id": func(ctx context.Context, c *client, id string) error {
		return fixture.ErrorOf(c.g.Process(ctx, "", transferOf(id)))
	},
	"Remember": func(ctx context.Context, c *client, id string) error { return c.g.Remember(ctx, id) },
	"WrapSeen": func(ctx context.Context, c *client, id string) error {
		return txidem.WrapSeen(c.g, fixture.Itself, func(context.Context, string) error { return nil })(ctx, id)
	},
	"Lease": func(ctx context.Context, c *client, id string) error {
		l, _, err := c.g.Lease(ctx, id, time.Minute)
		if err != nil {
			return err
		}
		return l.Confirm(ctx)
	},
}

func pipelineWith(more func(*pgx.Batch)) entryPoint {
	return func(ctx context.Context, c *client, id string) error {
		return fixture.ErrorOf(c.g.Pipeline(ctx, id, func(_ context.Context, b *pgx.Batch) error {
			b.Queue(quietTransfer, id)
			more(b)
			return nil
		}))
	}
}

func (c *client) runSQL(ctx context.Context, db *sql.DB, id string) error {
	return fixture.ErrorOf(txidem.RunSQL(ctx, db, nil, c.g, id, func(ctx context.Context, tx *sql.Tx) error {
		return fixture.ErrorOf(tx.ExecContext(ctx, quietTransfer, id))
	}))
}

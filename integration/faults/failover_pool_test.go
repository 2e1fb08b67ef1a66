package faults

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// fillPool opens all connections of a pool.
func fillPool(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	(&fixture.World{T: t, Pool: pool}).FillPool()
}

// strandedClient connects while the writer's address points at the standby, and then corrects the address.
func strandedClient(t *testing.T, p *pair) *client {
	t.Helper()
	var corrected atomic.Bool
	addresses := map[bool]string{false: address(t, p.standby.DSN()), true: address(t, p.primary.DSN())}
	c := newClient(t, p.primary.DSN(), fixture.Conns(3), func(c *pgxpool.Config) {
		c.ConnConfig.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addresses[corrected.Load()])
		}
	})
	fillPool(t, c.pool)
	require.NoError(t, c.pgx.PingContext(t.Context()))
	corrected.Store(true)
	return c
}

// strandedEntryPoints write, but are not deliveries with the default configuration.
var strandedEntryPoints = map[string]entryPoint{
	"RunSQL, no id": func(ctx context.Context, c *client, _ string) error { return c.runSQL(ctx, c.pgx, "") },
	"Pipeline, no id": func(ctx context.Context, c *client, _ string) error {
		return transactionalEntryPoints["Pipeline"](ctx, c, "")
	},
	"Forget": func(ctx context.Context, c *client, id string) error { return c.g.Forget(ctx, id) },
	"ForgetBetween": func(ctx context.Context, c *client, _ string) error {
		return fixture.ErrorOf(c.g.ForgetBetween(ctx, time.Unix(1, 0), time.Unix(2, 0), fixture.QuickSweep))
	},
	"BEGIN READ WRITE": func(ctx context.Context, c *client, id string) error {
		g, err := txidem.New(c.pool, &txidem.Config{Consumer: consumer, TxOptions: pgx.TxOptions{AccessMode: pgx.ReadWrite}})
		if err != nil {
			return err
		}
		return fixture.ErrorOf(g.Process(ctx, id, transferOf(id)))
	},
	"NewSQL": func(ctx context.Context, c *client, id string) error {
		g, err := txidem.NewSQL(c.pgx, &txidem.Config{Consumer: consumer})
		if err != nil {
			return err
		}
		return g.Remember(ctx, id)
	},
	"ClaimTx, redelivered": func(ctx context.Context, c *client, id string) error {
		claim := func(tx pgx.Tx) error { return fixture.ErrorOf(c.g.ClaimTx(ctx, tx, id)) }
		_ = pgx.BeginFunc(ctx, c.pool, claim) // the caller's transaction is on the standby
		return pgx.BeginFunc(ctx, c.pool, claim)
	},
}

func TestConnectionsToAStandbyAreDiscarded(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	waitFor(t, connect(t, p.standby.DSN()), `SELECT to_regclass('credits') IS NOT NULL`)
	deliveries := allEntryPoints()
	delete(deliveries, "RunSQL, pq") // does not dial through pgx
	for _, entries := range []map[string]entryPoint{deliveries, strandedEntryPoints} {
		for name, deliver := range entries {
			t.Run(name, func(t *testing.T) { require.NoError(t, deliver(t.Context(), strandedClient(t, p), name)) })
		}
	}
}

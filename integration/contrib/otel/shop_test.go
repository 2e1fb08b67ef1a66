package otel

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
)

const consumer = "ledger"

// shop is a service that charges, over a database of its own and a connection that can be cut.
type shop struct {
	t     *testing.T
	pool  *pgxpool.Pool
	guard *txidem.Guard
	calls int

	lost  pgproxy.Direction // of the message that is lost when armed
	armed atomic.Bool
}

func newShop(t *testing.T, telemetry *txidemotel.Telemetry, change ...func(*txidem.Config)) *shop {
	t.Helper()
	s := &shop{t: t}
	db := testdb.New(t)
	server := db.Pool(t).Config().ConnConfig
	proxy, err := pgproxy.Start(pgconn.NetworkAddress(server.Host, server.Port))
	require.NoError(t, err)
	t.Cleanup(proxy.Close)
	s.pool = db.Pool(t, func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port = "127.0.0.1", uint16(proxy.Addr().Port)
		c.ConnConfig.Fallbacks, c.ConnConfig.TLSConfig = nil, nil
	})
	proxy.Observe(func(m pgproxy.Message) pgproxy.Verdict {
		if m.Direction == s.lost && s.armed.CompareAndSwap(true, false) {
			return pgproxy.Drop
		}
		return pgproxy.Pass
	})
	cfg := &txidem.Config{Consumer: consumer, Observer: telemetry.Observer, Tracer: telemetry.Tracer}
	for _, f := range change {
		f(cfg)
	}
	s.guard, err = txidem.New(s.pool, cfg)
	require.NoError(t, err)
	return s
}

func (s *shop) charge(ctx context.Context, tx pgx.Tx) error {
	s.calls++
	_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ('alice', 100)`)
	return err
}

// chargeAndLose charges, and has the first COMMIT lost.
func (s *shop) chargeAndLose(ctx context.Context, tx pgx.Tx) error {
	err := s.charge(ctx, tx)
	s.armed.Store(s.calls == 1)
	return err
}

// process delivers a message to charge.
func (s *shop) process(ctx context.Context, id string) error {
	_, err := s.guard.Process(ctx, id, s.charge)
	return err
}

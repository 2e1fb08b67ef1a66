package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/txidem/txidem-go/integration/bench/cputime"
)

// meter measures the work done through its pool, on a server that is otherwise idle.
type meter struct {
	pool   *pgxpool.Pool
	db     *sql.DB // borrows the pool's connection
	cpu    *cputime.Meter
	writes atomic.Int64 // pgx writes once per round trip
}

type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

func newMeter(ctx context.Context, dsn string) (*meter, error) {
	cfg, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	m, dial := &meter{}, cfg.ConnConfig.DialFunc
	cfg.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		return countingConn{Conn: conn, writes: &m.writes}, err
	}
	cfg.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // a ping would count as a round trip
	if m.pool, err = pgxpool.NewWithConfig(ctx, cfg); err != nil {
		return nil, err
	}
	if err := m.connect(ctx); err != nil {
		return nil, err
	}
	m.db = stdlib.OpenDBFromPool(m.pool)
	if m.cpu, err = cputime.NewMeter(ctx, m.pool); err == nil && m.cpu.Missing() != "" {
		err = errors.New(m.cpu.Missing())
	}
	return m, err
}

// connections includes a second one, on which ClaimTx waits for a synchronous standby.
const connections = 2

// connect opens the connections, because the CPU meter only finds backends that already exist.
func (m *meter) connect(ctx context.Context) error {
	for range connections {
		conn, err := m.pool.Acquire(ctx)
		if err != nil {
			return err
		}
		defer conn.Release()
	}
	return nil
}

func (m *meter) close() {
	_ = m.db.Close() // it holds no idle connections
	m.pool.Close()
}

// report runs work and prints its cost.
func (m *meter) report(ctx context.Context, calls, messages int, work func() error) error {
	walBefore, walBeforeErr := m.walPosition(ctx)
	cpuBefore, cpuBeforeErr := m.cpu.Read()
	m.writes.Store(0)
	start := time.Now()
	workErr := work()
	elapsed, trips := time.Since(start), m.writes.Load()
	cpuAfter, cpuAfterErr := m.cpu.Read()
	walAfter, walAfterErr := m.walPosition(ctx)
	if err := errors.Join(walBeforeErr, cpuBeforeErr, workErr, cpuAfterErr, walAfterErr); err != nil {
		return err
	}
	if m.pool.Stat().NewConnsCount() != connections {
		return errors.New("the pool opened another connection, whose CPU time is not measured")
	}
	cpu := cpuAfter.Since(cpuBefore)
	per := func(total int64, n int) float64 { return float64(total) / float64(n) }
	_, err := fmt.Println(per(trips, calls), per(elapsed.Microseconds(), calls), per(walAfter-walBefore, messages),
		per(cpu.Client.Microseconds(), messages), per((cpu.Client+cpu.Server).Microseconds(), messages))
	return err
}

func (m *meter) walPosition(ctx context.Context) (bytes int64, err error) {
	err = m.pool.QueryRow(ctx, `SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint`).Scan(&bytes)
	return bytes, err
}

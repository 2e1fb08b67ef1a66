package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/integration/bench/cputime"
)

// meter measures the work done through its pool, on a server that is otherwise idle.
type meter struct {
	pool   *pgxpool.Pool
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
	if m.pool, err = pgxpool.NewWithConfig(ctx, cfg); err != nil {
		return nil, err
	}
	if m.cpu, err = cputime.NewMeter(ctx, m.pool); err == nil && m.cpu.Missing() != "" {
		err = errors.New(m.cpu.Missing())
	}
	return m, err
}

// report runs work and prints its cost per delivery.
func (m *meter) report(ctx context.Context, deliveries int, work func() error) error {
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
	if m.pool.Stat().NewConnsCount() != 1 {
		return errors.New("the pool opened a second connection, whose CPU time is not measured")
	}
	cpu := cpuAfter.Since(cpuBefore)
	each := func(total int64) float64 { return float64(total) / float64(deliveries) }
	_, err := fmt.Println(each(trips), each(walAfter-walBefore), each((cpu.Client + cpu.Server).Microseconds()), each(elapsed.Microseconds()))
	return err
}

func (m *meter) walPosition(ctx context.Context) (bytes int64, err error) {
	err = m.pool.QueryRow(ctx, `SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint`).Scan(&bytes)
	return bytes, err
}

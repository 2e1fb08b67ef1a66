package txidemtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/pgproxy"
)

// line is the way of the deliveries to the server: a pool of their own, through a proxy that breaks it.
type line struct {
	name   string // the application_name of its sessions
	proxy  *pgproxy.Proxy
	pool   *pgxpool.Pool
	direct *pgxpool.Pool // past the proxy, to look at the server
}

// lookers is what the application_name of the sessions that look at the server begins with.
const lookers = "txidemtest look "

// newLine makes a line to the database of a pool.
func newLine(ctx context.Context, given *pgxpool.Pool) (*line, error) {
	l := &line{name: "txidemtest " + rand.Text()[:8]}
	look := given.Config()
	look.ConnConfig.RuntimeParams["application_name"] = lookers + l.name
	look.MaxConns, look.MinConns, look.MinIdleConns = 2, 0, 0
	var err error
	if l.direct, err = pgxpool.NewWithConfig(ctx, look); err != nil {
		return nil, err
	}
	var server net.Addr // of the hosts that may be in the DSN, the one that is connected to
	err = l.direct.AcquireFunc(ctx, func(c *pgxpool.Conn) error {
		server = c.Conn().PgConn().Conn().RemoteAddr()
		return nil
	})
	if err != nil {
		l.direct.Close()
		return nil, err
	}
	if l.proxy, err = pgproxy.Start(server.Network(), server.String()); err != nil {
		l.direct.Close()
		return nil, err
	}
	if l.pool, err = pgxpool.NewWithConfig(ctx, l.through(given.Config())); err != nil {
		l.direct.Close()
		l.proxy.Close()
		return nil, err
	}
	if err = l.pool.Ping(ctx); err != nil {
		l.close()
		return nil, fmt.Errorf("connect through the fault proxy (the server must accept connections without TLS): %w", err)
	}
	return l, nil
}

// leastConns are enough for two copies of a message at once, each with a connection to find out what became of a COMMIT.
const leastConns = 4

// through has a pool connect by way of the proxy, whatever its address. What depends on the clock is off.
func (l *line) through(c *pgxpool.Config) *pgxpool.Config {
	c.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", l.proxy.Addr().String())
	}
	c.ConnConfig.TLSConfig, c.ConnConfig.Fallbacks = nil, nil
	c.ConnConfig.RuntimeParams["application_name"] = l.name
	c.MaxConns, c.MinConns, c.MinIdleConns = max(c.MaxConns, leastConns), 0, 0
	c.HealthCheckPeriod = time.Hour
	c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	return c
}

// close ends every connection. A pool of which one was not given back cannot be closed: that is left to itself.
func (l *line) close() {
	l.proxy.Observe(nil)
	l.proxy.Release()
	if l.pool.Stat().AcquiredConns() == 0 {
		l.pool.Close()
	} else {
		go l.pool.Close()
	}
	l.direct.Close()
	l.proxy.Close()
}

// settleLimit bounds the wait for the sessions of a broken delivery to end. Reaching it is a leak.
const settleLimit = 10 * time.Second

// errLeaked says what a delivery has left behind.
var errLeaked = errors.New("leaked resources")

// settle waits until every connection is back in the pool and no session of the line is at work any more. Then nothing can
// change the database.
func (l *line) settle(ctx context.Context) error {
	limit := time.Now().Add(settleLimit)
	for {
		stat := l.pool.Stat()
		acquired := int(stat.AcquiredConns())
		var open, sessions int
		err := l.direct.QueryRow(ctx, `SELECT count(*) FILTER (WHERE xact_start IS NOT NULL), count(*)
			FROM pg_stat_activity WHERE application_name = $1::text`, l.name).Scan(&open, &sessions)
		if err != nil {
			return fmt.Errorf("query pg_stat_activity: %w", err)
		}
		if acquired == 0 && open == 0 && sessions <= int(stat.TotalConns()) {
			return nil
		}
		if time.Now().After(limit) {
			return fmt.Errorf("%w: connections not released to the pool: %d; sessions in a transaction: %d of %d",
				errLeaked, acquired, open, sessions)
		}
		time.Sleep(time.Millisecond)
	}
}

// waiting reports whether a session of the line waits for a lock.
func (l *line) waiting(ctx context.Context) (waits bool) {
	err := l.direct.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_stat_activity
		WHERE application_name = $1::text AND wait_event_type = 'Lock')`, l.name).Scan(&waits)
	return waits && err == nil
}

// terminate ends the session of a process, and returns when it is gone.
func (l *line) terminate(ctx context.Context, process uint32) error {
	if _, err := l.direct.Exec(ctx, `SELECT pg_terminate_backend($1::int)`, int64(process)); err != nil {
		return err
	}
	for there := true; there; {
		look := `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1::int)`
		if err := l.direct.QueryRow(ctx, look, int64(process)).Scan(&there); err != nil {
			return err
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}

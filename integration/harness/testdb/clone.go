package testdb

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"
)

// clone is a database made from the template. It has a connection of its own beside those of its tests, which is opened
// when it is first needed and stays open from test to test: a server forks for each that is opened.
type clone struct {
	cluster *cluster
	name    string

	mu   sync.Mutex
	conn *pgx.Conn // nil until it is needed
}

// aside runs f on the clone's own connection. It runs f again on a new one when the old one turns out to be lost, as it is
// after a test that ended the server.
func (c *clone) aside(ctx context.Context, f func(*pgx.Conn) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil {
		if err := f(c.conn); err == nil || ctx.Err() != nil || !c.conn.IsClosed() {
			return err
		}
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	return f(c.conn)
}

func (c *clone) connect(ctx context.Context) error {
	config, err := pgx.ParseConfig(c.cluster.dsn(c.name))
	if err != nil {
		return err
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeExec // tests change the tables that are asked for
	c.conn, err = pgx.ConnectConfig(ctx, config)
	return err
}

// close ends the connection, before the clone is dropped or left to itself.
func (c *clone) close(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil {
		_ = c.conn.Close(ctx) // nothing is lost with it
		c.conn = nil
	}
}

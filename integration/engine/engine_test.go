package engine

import (
	"context"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/harness/pgserver"
)

// engine is what the suite runs against.
type engine struct {
	dsn     string
	version string
	citus   string            // its version; empty where the server has no such extension
	nodes   []*pgserver.Local // those that the suite has started, and may kill
	stop    func() error
}

// open starts a Citus of three nodes where TXIDEM_CITUS is set, from the binaries that TXIDEM_PGBIN names. Otherwise it
// takes the server that every test of this module takes: that of TXIDEM_DSN, or one of its own.
func open(ctx context.Context) (*engine, error) {
	e := &engine{}
	if os.Getenv("TXIDEM_CITUS") != "" {
		c, err := startCluster(ctx, 2)
		if err != nil {
			return nil, err
		}
		e.nodes, e.dsn = c, c[0].DSN()
		e.stop = func() error { return cluster(e.nodes).stop() } // with those that a test has added
	} else {
		server, err := pgserver.Start(ctx, pgserver.Options{})
		if err != nil {
			return nil, err
		}
		e.dsn, e.stop = server.DSN(), server.Stop
		if local, ok := server.Local(); ok {
			e.nodes = append(e.nodes, local)
		}
	}
	return e, e.look(ctx)
}

// look asks the engine what it is.
func (e *engine) look(ctx context.Context) error {
	conn, err := pgx.Connect(ctx, e.dsn)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return conn.QueryRow(ctx, `SELECT version(), coalesce((SELECT extversion FROM pg_extension WHERE extname = 'citus'), '')`).
		Scan(&e.version, &e.citus)
}

func (e *engine) String() string {
	if e.citus == "" {
		return e.version
	}
	return fmt.Sprintf("Citus %s on %s", e.citus, e.version)
}

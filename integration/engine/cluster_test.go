package engine

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/harness/pgserver"
)

// cluster is a Citus: a coordinator, which has no records itself, and its workers.
type cluster []*pgserver.Local

// nodeSettings let the nodes reach each other, and finish the transactions that a killed one has left prepared.
var nodeSettings = map[string]string{
	"shared_preload_libraries":           "citus",
	"max_prepared_transactions":          "300",
	"shared_buffers":                     "64MB",
	"citus.node_conninfo":                "sslmode=disable",
	"citus.recover_2pc_interval":         "1s",
	"citus.enable_statistics_collection": "off",
	"citus.shard_count":                  "8",
}

func startCluster(ctx context.Context, workers int) (c cluster, err error) {
	for range workers + 1 {
		node, err := startNode(ctx)
		if err != nil {
			return nil, errors.Join(err, c.stop())
		}
		c = append(c, node)
	}
	if err := c.join(ctx); err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

func startNode(ctx context.Context) (*pgserver.Local, error) {
	node, err := pgserver.StartLocal(ctx, pgserver.Options{Settings: nodeSettings})
	if err != nil {
		return nil, err
	}
	if err := execute(ctx, node.DSN(), `CREATE EXTENSION citus`); err != nil {
		return nil, errors.Join(fmt.Errorf("these binaries have no Citus: %w", err), node.Stop(ctx))
	}
	return node, nil
}

// join tells the coordinator of the workers.
func (c cluster) join(ctx context.Context) error {
	statements := []string{fmt.Sprintf(`SELECT citus_set_coordinator_host('127.0.0.1', %d)`, port(c[0]))}
	for _, worker := range c[1:] {
		statements = append(statements, fmt.Sprintf(`SELECT citus_add_node('127.0.0.1', %d)`, port(worker)))
	}
	return execute(ctx, c[0].DSN(), statements...)
}

func (c cluster) stop() (err error) {
	for _, node := range c {
		err = errors.Join(err, node.Stop(context.Background()))
	}
	return err
}

// port is read from the connection string.
func port(node *pgserver.Local) int {
	u, err := url.Parse(node.DSN())
	if err != nil {
		panic(err) // it is made by pgserver
	}
	n, _ := strconv.Atoi(u.Port())
	return n
}

// execute runs statements on a connection of their own.
func execute(ctx context.Context, dsn string, statements ...string) error {
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	for _, sql := range statements {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

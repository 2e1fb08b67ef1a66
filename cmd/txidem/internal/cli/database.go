package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/pflag"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

// connectLimit bounds the first connection: an operator wants to know soon that the server cannot be reached.
const connectLimit = 10 * time.Second

// database says how to reach the server and which table is meant. The flags are common to all commands.
type database struct {
	dsn        string
	schemaName string
	table      string
	isFormer   bool // the table is that of --former
}

func (d *database) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&d.dsn, "dsn", "", "connection URL or key=value pairs (default: from the environment)")
	flags.StringVar(&d.schemaName, "schema", "public", "schema of the record table")
	flags.StringVar(&d.table, "table", layout.DefaultTable, "name of the record table")
}

// source returns the connection string and the name of what it is from. An empty one has pgx read PGHOST and the like.
func (d *database) source() (dsn, name string) {
	if d.dsn != "" {
		return d.dsn, "--dsn"
	}
	for _, name := range []string{"TXIDEM_DSN", "DATABASE_URL"} {
		if dsn := os.Getenv(name); dsn != "" {
			return dsn, name
		}
	}
	return "", "the PG* environment variables"
}

// open returns a pool on a server that has answered. Close it. Its exec mode is one that every pooler can take: behind
// PgBouncer in transaction mode pgx's default would leave prepared statements to the next call, which fails on them.
func (d *database) open(ctx context.Context) (*pgxpool.Pool, error) {
	config, err := d.asServices()
	if err != nil {
		return nil, err
	}
	config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	return d.connect(ctx, config)
}

// asServices returns how a service connects that is given the same connection string.
func (d *database) asServices() (*pgxpool.Config, error) {
	dsn, name := d.source()
	config, err := parse.DSN(dsn)
	if err != nil {
		return nil, usage("invalid connection settings in %s: %w", name, err)
	}
	params := config.ConnConfig.RuntimeParams
	params["application_name"] = cmp.Or(params["application_name"], "txidem")
	return config, nil
}

// connect returns a pool when the server has answered.
func (d *database) connect(ctx context.Context, config *pgxpool.Config) (*pgxpool.Pool, error) {
	_, name := d.source()
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fail(Unreachable, "cannot create a connection pool from %s: %w", name, err)
	}
	pingCtx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	if err := pool.Ping(pingCtx); err != nil {
		go pool.Close() // which waits for the server again
		if pingCtx.Err() != nil && ctx.Err() == nil {
			err = fmt.Errorf("timed out after %s (check the address, and that any pooler has a free connection): %w",
				connectLimit, err)
		}
		err = cmp.Or(ctx.Err(), parse.RedactUser(err, config.ConnConfig.User))
		return nil, fail(Unreachable, "cannot connect to the database using %s: %w", name, err)
	}
	return pool, nil
}

func (d *database) noTable(pool *pgxpool.Pool) error {
	to := pool.Config().ConnConfig
	missing := fmt.Sprintf("table %q does not exist in schema %q of database %q", d.table, d.schemaName, cmp.Or(to.Database, to.User))
	if d.isFormer {
		return fail(Unknown, "%s: check --former", missing)
	}
	return fail(Unknown, "%s: check --schema, --table and the database name, or create it%s: %s", missing, d.passwordNote(),
		d.suggest(os.Getenv(variableFor("partition-by")), "migrate", "up"))
}

// onTable calls fn with a pool, and with what a Guard on the table needs.
func (d *database) onTable(ctx context.Context, fn func(pool *pgxpool.Pool, config *txidem.Config) error) error {
	pool, err := d.open(ctx)
	if err != nil {
		return err
	}
	defer pool.Close()
	config, err := d.config(ctx, pool)
	if err != nil {
		return err
	}
	return fn(pool, config)
}

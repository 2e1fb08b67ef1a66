package txidem

import (
	"cmp"
	"context"
	"database/sql"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/handlerctx"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/poolwatch"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/replication"
	"github.com/txidem/txidem-go/internal/retry"
)

// DB is a Guard's connection pool: a *pgxpool.Pool, or a wrapper around one. Each call uses one connection at a time.
type DB interface {
	Acquire(ctx context.Context) (*pgxpool.Conn, error)
}

// Guard gives the messages of one consumer an exactly-once effect. Create it once with [New] or [NewSQL] and share it: it is
// safe for concurrent use. It holds no connection between calls.
type Guard struct {
	cfg       Config
	txOptions pgx.TxOptions
	table     *record.Table
	standbys  *replication.Waiter
	scope     handlerctx.Scope

	leases    leaseSet             // of Guard.Claim
	roles     handlertx.RoleSwitch // for storing results
	handlers  poolwatch.Watch
	poolStats poolwatch.Pgx
}

// New returns a Guard over a pgx pool, or a [*ConfigError] if cfg is invalid. It does not connect: call [Guard.Check] to verify
// the table and the server.
func New(db DB, cfg *Config) (*Guard, error) {
	if dbconn.IsNil(db) {
		return nil, errors.New("txidem: New needs a pool, got nil")
	}
	return newGuard(dbconn.Pool{Pgx: db}, cfg)
}

// NewSQL is [New] for a database/sql pool, with any PostgreSQL driver that takes $1 placeholders. Use the Guard with [RunSQL]
// or [Guard.ClaimSQL]. Its transactions do not use [Config.TxOptions].
//
// Process, Pipeline, ProcessBatch, ProcessResult, Replay and Move need a Guard from New, and return [ErrMisuse] for this one.
func NewSQL(db *sql.DB, cfg *Config) (*Guard, error) {
	if db == nil {
		return nil, errors.New("txidem: NewSQL needs a *sql.DB, got nil")
	}
	return newGuard(dbconn.Pool{SQL: db}, cfg)
}

func newGuard(pool dbconn.Pool, cfg *Config) (*Guard, error) {
	c := cmp.Or(cfg, &Config{}).withDefaults()
	if err := c.validate(); err != nil {
		return nil, err
	}
	pool.Retry = retry.Policy(c.Retry)
	table := record.NewTable(record.Config{
		Layout: layout.Of(c.Layout), Schema: c.Schema, Name: c.Table, Former: c.Former, Consumer: c.Consumer,
		Retention: c.Retention, InFlightWait: c.InFlightWait, IdleLimit: c.IdleLimit, MessageTime: c.MessageTime,
	}, pool)
	g := &Guard{
		cfg: c, txOptions: dbconn.TxOptions(c.TxOptions), table: table, standbys: replication.NewWaiter(table),
		scope:    handlerctx.Scope{Pool: table.Pool.ID(), Schema: c.Schema, Table: c.Table, Consumer: c.Consumer},
		handlers: poolwatch.Watch{Consumer: c.Consumer},
	}
	g.poolStats.Pool, _ = pool.Pgx.(interface{ Stat() *pgxpool.Stat })
	return g, nil
}

// ready returns an error unless the Guard came from a constructor.
func (g *Guard) ready() error {
	if g == nil || g.table == nil {
		return handlertx.Setup("txidem: the Guard is nil or its zero value: create it with New")
	}
	return nil
}

// readyForPgx returns an error unless the Guard came from New.
func (g *Guard) readyForPgx() error {
	if err := g.ready(); err != nil || g.table.Pool.Pgx != nil {
		return err
	}
	return handlertx.Setup("txidem: a Guard from NewSQL cannot begin a pgx transaction: " +
		"use RunSQL, use ClaimSQL in your own transaction, or create the Guard with New")
}

package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem"
)

// ErrNoTable means that the dead-letter table does not exist in [Config.Schema].
var ErrNoTable = errors.New("the dead-letter table does not exist")

// reconnectTime is how long a call retries a lost connection. It is less than the time that an adapter allows for Put, so that
// the error names the cause instead of a timeout.
const reconnectTime = 5 * time.Second

// stallTimeout is how long the server waits for a process in a transaction, and how long Run waits for the server.
const stallTimeout = 30 * time.Second

// Store holds the dead letters of one consumer. It is safe for concurrent use, including from several processes. Each call uses
// one connection at a time, and none while a handler runs.
type Store struct {
	cfg   Config
	pool  *dbconn.Pool
	table string // qualified and quoted
}

// New returns a Store, or a *txidem.ConfigError if cfg is invalid. It does not connect; see [Store.Check].
func New(db txidem.DB, cfg *Config) (*Store, error) {
	if dbconn.IsNil(db) {
		return nil, errors.New("deadletter: New needs a pool, got nil")
	}
	c := cmp.Or(cfg, &Config{}).withDefaults()
	if err := c.validate(); err != nil {
		return nil, err
	}
	pool := &dbconn.Pool{
		Pgx: db, Retry: retry.Policy{MaxTime: reconnectTime},
		Prepare: func(context.Context, dbconn.Querier) error { return nil },
	}
	return &Store{cfg: c, pool: pool, table: sqlgen.Qualify(c.Schema, sqlgen.DeadLetterTable)}, nil
}

// checkSQL needs every privilege of Put and Run, and changes nothing.
const checkSQL = `WITH inserted AS (INSERT INTO %[1]s (consumer) SELECT '' WHERE false),
  updated AS (UPDATE %[1]s SET retry_at = NULL WHERE false),
  deleted AS (DELETE FROM %[1]s WHERE false)
SELECT ` + summaryColumns + `, ` + contentColumns + ` FROM %[1]s WHERE false`

// Check verifies that the Store can store and process letters: the table exists, and the role has the privileges.
func (s *Store) Check(ctx context.Context) error {
	if err := s.needConsumer(); err != nil {
		return err
	}
	return s.explain("check", s.transact(ctx, writing, func(q dbconn.Querier) error { return q.Run(ctx, s.sql(checkSQL)) }))
}

func (s *Store) needConsumer() error {
	switch {
	case s.pool == nil:
		return fieldError("DeadLetterStore", errors.New("is a zero Store: create it with deadletter.New"))
	case s.cfg.AllConsumers:
		return fieldError("AllConsumers", errors.New("is set: to store or process letters, set Consumer instead"))
	default:
		return nil
	}
}

// sql puts the table's name into a statement, as %[1]s.
func (s *Store) sql(statement string) string { return fmt.Sprintf(statement, s.table) }

var reading, writing = withSettings(dbconn.ReadCommitted), withSettings(dbconn.ReadWrite)

func withSettings(opts pgx.TxOptions) pgx.TxOptions {
	for _, setting := range []string{
		// Frees the row locks of a frozen process.
		"idle_in_transaction_session_timeout = '" + sqlgen.Timeout(stallTimeout) + "'",
		// The table is empty until an incident fills it, and a plan cached before that would scan all of it.
		"plan_cache_mode = force_custom_plan",
		// The only text formats that pgx reads.
		"bytea_output = hex", "DateStyle = ISO",
	} {
		opts.BeginQuery += "; SET LOCAL " + setting
	}
	return opts
}

func (s *Store) transact(ctx context.Context, opts pgx.TxOptions, fn func(dbconn.Querier) error) error {
	return s.pool.Do(ctx, func(session dbconn.Session) error { return session.Write(ctx, opts, fn) })
}

// explain adds the operation and the next step to an error.
func (s *Store) explain(operation string, err error) error {
	if err == nil {
		return nil
	}
	err = pgerr.InOneLine(err)
	switch pgerr.State(err) {
	case pgerr.UndefinedTable, pgerr.InvalidSchemaName:
		return fmt.Errorf("deadletter: %s: %w: %w: check Config.Schema, or create the table with migrations.Config.DeadLetters "+
			"or txidem migrate up --dead-letters", operation, ErrNoTable, err)
	case pgerr.InsufficientRight:
		return fmt.Errorf("deadletter: %s: %w: grant USAGE on the schema, and SELECT, INSERT, UPDATE and DELETE on %s",
			operation, err, s.table)
	default:
		return fmt.Errorf("deadletter: %s: %w", operation, err)
	}
}

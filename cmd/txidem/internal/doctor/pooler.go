package doctor

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// noTransactions is in what PgBouncer answers to BEGIN where each statement may go to another connection. The SQLSTATE is
// that of a pooler without a free connection too.
const noTransactions = "not allowed in statement pooling mode"

// pooler looks whether there is one in between, and whether the services' transactions and statements pass it. It shows by
// the process that a connection was told to be, which is not the one that answers.
func (e *examination) pooler(ctx context.Context) error {
	conn, err := e.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	var process string
	err = pgx.BeginTxFunc(ctx, conn, readCommitted, func(tx pgx.Tx) (err error) {
		process, err = backend(ctx, tx)
		return err
	})
	var refused *pgconn.PgError
	if errors.As(err, &refused) && strings.Contains(refused.Message, noTransactions) {
		e.broken("pool_mode", e.askBouncer(ctx).name()+" is in statement pooling mode and rejects transactions, so no message "+
			"can be processed. Set pool_mode = transaction", cure{})
		return errFinal
	}
	if err != nil || process == strconv.Itoa(int(conn.Conn().PgConn().PID())) {
		return err
	}
	b := e.askBouncer(ctx)
	lost, err := e.losesStatements(ctx, conn.Conn().PgConn())
	if lost && e.mode == pgx.QueryExecModeCacheStatement {
		e.broken("exec_mode", b.name()+" does not preserve prepared statements between transactions, so deliveries fail with "+
			"SQLSTATE 26000 or 42P05. Add default_query_exec_mode=exec to the services' connection string, or set "+
			"max_prepared_statements = 200 in PgBouncer 1.21 or later", cure{})
	}
	e.poolerTimeouts(b)
	return err
}

// backend returns the process that answers.
func backend(ctx context.Context, tx pgx.Tx) (process string, err error) {
	err = tx.QueryRow(ctx, `SELECT pg_backend_pid()::text`).Scan(&process)
	return process, err
}

package test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// ledger is a table for the effects of messages, with a guard.
type ledger struct {
	t     *testing.T
	pool  *pgxpool.Pool
	guard *txidem.Guard
}

func newLedger(t *testing.T) *ledger {
	t.Helper()
	l := &ledger{t: t, pool: testdb.New(t).Pool(t)}
	_, err := l.pool.Exec(t.Context(), `CREATE TABLE charges (id text)`)
	require.NoError(t, err)
	l.guard, err = txidem.New(l.pool, &txidem.Config{Consumer: "ledger", InFlightWait: 100 * time.Millisecond})
	require.NoError(t, err)
	return l
}

func charge(ctx context.Context, tx pgx.Tx, ids ...string) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges SELECT unnest($1::text[])`, ids)
	return err
}

func (l *ledger) count() (all, different int) {
	l.t.Helper()
	row := l.pool.QueryRow(l.t.Context(), `SELECT count(*), count(DISTINCT id) FROM charges`)
	require.NoError(l.t, row.Scan(&all, &different))
	return all, different
}

// requireOnce asserts that there are so many charges, each once.
func (l *ledger) requireOnce(n int) {
	l.t.Helper()
	all, different := l.count()
	require.Equal(l.t, []int{n, n}, []int{all, different})
}

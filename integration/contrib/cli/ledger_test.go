package cli

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// ledger is a service that processes messages, whose table the commands are about.
type ledger struct {
	db    *testdb.DB
	pool  *pgxpool.Pool
	guard *txidem.Guard
}

func newLedger(t *testing.T) *ledger {
	t.Helper()
	db := testdb.New(t)
	pool := db.Pool(t)
	_, err := migrations.Apply(t.Context(), pool, nil)
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger"})
	require.NoError(t, err)
	return &ledger{db: db, pool: pool, guard: guard}
}

// process has a message processed, and returns whether its handler ran.
func (l *ledger) process(t *testing.T, id string) (ran bool) {
	t.Helper()
	_, err := l.guard.Process(t.Context(), id, func(context.Context, pgx.Tx) error {
		ran = true
		return nil
	})
	require.NoError(t, err)
	return ran
}

// processed makes records of messages that were processed some time ago.
func (l *ledger) processed(t *testing.T, ago time.Duration, ids ...string) {
	t.Helper()
	for _, id := range ids {
		l.process(t, id)
		_, err := l.pool.Exec(t.Context(),
			`UPDATE txidem_messages SET processed_at = now() - $2::interval WHERE message_id = $1::text`, id, ago)
		require.NoError(t, err)
	}
}

// records returns the ids that are recorded, in their order.
func (l *ledger) records(t *testing.T) []string {
	t.Helper()
	rows, err := l.pool.Query(t.Context(), `SELECT message_id FROM txidem_messages ORDER BY 1`)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return ids
}

// hold begins to process a message and stays in the handler until the returned func is called, which waits for its end. It
// also returns the server process.
func (l *ledger) hold(t *testing.T, id string) (pid uint32, release func()) {
	t.Helper()
	inHandler, leave, done := make(chan uint32), make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := l.guard.Process(context.WithoutCancel(t.Context()), id, func(_ context.Context, tx pgx.Tx) error {
			inHandler <- tx.Conn().PgConn().PID()
			<-leave
			return nil
		})
		done <- err
	}()
	pid = <-inHandler
	return pid, func() {
		close(leave)
		require.NoError(t, <-done)
	}
}

package test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// A failed message is retried after a delay, not in a hot loop.
func TestNoHotLoop(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	var handler flaky.Handler[types.Message]
	q.consume(handler.Handle, sqstx.Config{})
	q.settled()
	handler.RequireBackoff(t)
}

// Neither a handler slower than VisibilityTimeout nor a copy that waits for it uses up maxReceiveCount: with 1, both are
// done in the only delivery that they have.
func TestCopiesInFlightLeaveMaxReceiveCountAlone(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.redrive(1)
	pool := testdb.New(t).Pool(t)
	_, err := pool.Exec(t.Context(), `CREATE TABLE charges (at timestamptz DEFAULT now())`)
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", InFlightWait: 100 * time.Millisecond})
	require.NoError(t, err)
	id := func(msg types.Message) string { return *msg.Body }
	var calls atomic.Int32
	handle := txidem.Wrap(guard, id, func(ctx context.Context, tx pgx.Tx, _ types.Message) error {
		// Five retries, each delayed by at least 500 ms, outlast VisibilityTimeout.
		await.Until(t, "both deliveries and five retries of the duplicate", func() bool { return calls.Load() >= 2+5 })
		_, err := tx.Exec(ctx, `INSERT INTO charges DEFAULT VALUES`)
		return err
	})
	q.send("c-1", "c-1")
	q.consume(func(ctx context.Context, msg types.Message) error {
		calls.Add(1)
		return handle(ctx, msg)
	}, sqstx.Config{Concurrency: 2})
	q.settled()
	var charges int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM charges`).Scan(&charges))
	require.Equal(t, 1, charges)
	require.Zero(t, q.left(q.dead))
}

package test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// A handler that fails for a second is called a few times in that second, and not again and again.
func TestNoHotLoop(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.send("x")
	var calls atomic.Int32
	var first time.Time
	q.consume(func(context.Context, types.Message) error {
		if calls.Add(1) == 1 {
			first = time.Now()
		}
		if time.Since(first) < time.Second {
			return errors.New("not yet")
		}
		return nil
	}, sqstx.Config{})
	q.settled()
	require.LessOrEqual(t, calls.Load(), int32(3), "0, then at least one second and two after the first")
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
	handle := txidem.Wrap(guard, id, func(ctx context.Context, tx pgx.Tx, _ types.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO charges SELECT FROM pg_sleep(3)`)
		return err
	})
	q.send("c-1", "c-1")
	q.consume(handle, sqstx.Config{Concurrency: 2})
	q.settled()
	var charges int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM charges`).Scan(&charges))
	require.Equal(t, 1, charges)
	require.Zero(t, q.left(q.dead))
}

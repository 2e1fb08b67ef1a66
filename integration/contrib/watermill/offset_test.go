package watermill

import (
	"context"
	"testing"

	"github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// These tests are why the adapter does not claim in the transaction that watermill-sql has the offset in. When one of them
// fails with a newer version, look again.

// queue is a subscriber of watermill-sql with one message.
type queue struct {
	t          *testing.T
	ctx        context.Context // the subscriber ends that of a message
	pool       *pgxpool.Pool
	subscriber *sql.Subscriber
	messages   <-chan *message.Message
}

func newQueue(t *testing.T) *queue {
	t.Helper()
	q := &queue{t: t, ctx: context.Background(), pool: testdb.New(t).Pool(t)}
	var err error
	q.subscriber, err = newSubscriber(q.pool)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, q.subscriber.Close()) })
	q.messages, err = q.subscriber.Subscribe(q.ctx, charges)
	require.NoError(t, err)
	publisher, err := newPublisher(q.pool)
	require.NoError(t, err)
	require.NoError(t, publisher.Publish(charges, message.NewMessage("a", []byte(`{}`))))
	return q
}

// begin is the first half of a handler: it returns the subscriber's transaction, with a part of the effect in it.
func (q *queue) begin(msg *message.Message) pgx.Tx {
	q.t.Helper()
	its, ok := sql.TxFromContext(msg.Context())
	require.True(q.t, ok)
	tx := its.(*sql.PgxTx).Tx
	_, err := tx.Exec(q.ctx, `INSERT INTO charges (message, part) VALUES ('a', 1)`)
	require.NoError(q.t, err)
	return tx
}

// The subscriber commits when it is closed, with half an effect. With a claim in it the rest never comes. It does the same
// when the ack deadline has passed; but then it uses the connection while the handler does, which is a data race.
func TestOffsetTransactionWhenClosed(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	guard, err := txidem.New(q.pool, &txidem.Config{Consumer: "ledger"})
	require.NoError(t, err)
	msg := <-q.messages
	tx := q.begin(msg)
	outcome, err := guard.ClaimTx(q.ctx, tx, msg.UUID)
	require.NoError(t, err)
	require.Equal(t, txidem.Claimed, outcome)
	require.NoError(t, q.subscriber.Close())
	_, err = tx.Exec(q.ctx, `INSERT INTO charges (message, part) VALUES ('a', 2)`)
	require.ErrorIs(t, err, pgx.ErrTxClosed)
	outcome, err = guard.Process(q.ctx, msg.UUID, func(context.Context, pgx.Tx) error { return nil })
	require.NoError(t, err)
	require.Equal(t, txidem.Duplicate, outcome)
	require.Equal(t, 1, count(t, q.pool, `SELECT sum(part) FROM charges`))
}

// After a nack the message comes again in the same transaction, with what the failed attempt has written.
func TestOffsetTransactionAfterNack(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	first := <-q.messages
	q.begin(first)
	require.True(t, first.Nack())
	second := <-q.messages
	q.begin(second)
	require.True(t, second.Ack())
	require.NoError(t, q.subscriber.Close()) // which waits for its COMMIT
	require.Equal(t, 2, count(t, q.pool, `SELECT count(*) FROM charges`))
}

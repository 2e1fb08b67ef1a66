package babelqueue_test

import (
	"context"
	"sync"
	"testing"
	"time"

	babelqueue "github.com/babelqueue/babelqueue-go"
	"github.com/babelqueue/babelqueue-go/idempotency"
	bqredis "github.com/babelqueue/babelqueue-go/redis"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"txidem.test/babelqueue/orders"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func TestMain(m *testing.M) {
	workIfAsked()
	testdb.Main(m, testdb.Config{Setup: func(ctx context.Context, conn *pgx.Conn) error {
		if _, err := migrations.Apply(ctx, conn, nil); err != nil {
			return err
		}
		_, err := conn.Exec(ctx, `CREATE TABLE charges (message_id text);`+orders.Schema)
		return err
	}})
}

const (
	urn   = "urn:babel:orders:created"
	queue = "orders"
)

func idOf(e babelqueue.Envelope) string { return e.Meta.ID }

// shop is a database, a Guard on it, and what handlers do there.
type shop struct {
	pool  *pgxpool.Pool
	guard *txidem.Guard
}

func newShop(t *testing.T) *shop {
	t.Helper()
	pool := testdb.New(t).Pool(t, func(c *pgxpool.Config) { c.MaxConns = copies })
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", InFlightWait: 10 * time.Second})
	require.NoError(t, err)
	return &shop{pool, guard}
}

// charge takes a while, so that copies meet.
func charge(ctx context.Context, tx pgx.Tx, e babelqueue.Envelope) error {
	time.Sleep(20 * time.Millisecond)
	_, err := tx.Exec(ctx, `INSERT INTO charges VALUES ($1)`, e.Meta.ID)
	return err
}

func (s *shop) chargeAlone(ctx context.Context, e babelqueue.Envelope) error {
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return charge(ctx, tx, e) })
}

func (s *shop) charges(t *testing.T) (n int) {
	t.Helper()
	require.NoError(t, s.pool.QueryRow(t.Context(), `SELECT count(*) FROM charges`).Scan(&n))
	return n
}

// copies is how many copies of one message are delivered at once, each to a worker of its own.
const copies = 24

// Copies at once through the App and its Redis transport: our Wrap in the App has one effect. The same run shows its own
// Wrap, over our Guard and over its own store.
func TestCopiesAtOnce(t *testing.T) {
	url := startRedis(t)
	for name, test := range map[string]struct {
		handler func(s *shop) babelqueue.Handler
		once    bool
	}{
		"txidem.Wrap": {func(s *shop) babelqueue.Handler { return txidem.Wrap(s.guard, idOf, charge) }, true},
		"its Wrap over a Guard": {func(s *shop) babelqueue.Handler {
			return idempotency.Wrap(s.guard, s.chargeAlone)
		}, false},
		"its Wrap over its own store": {func(s *shop) babelqueue.Handler {
			return idempotency.Wrap(idempotency.NewInMemoryStore(), s.chargeAlone)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			transport, err := bqredis.New(url)
			require.NoError(t, err)
			defer transport.Close() //nolint:errcheck // the server ends with the test
			message, err := babelqueue.Make(urn, map[string]any{"order": 7}, babelqueue.WithQueue(queue))
			require.NoError(t, err)
			body, err := message.Encode()
			require.NoError(t, err)
			for range copies {
				require.NoError(t, transport.Publish(t.Context(), queue, string(body)))
			}
			handler := test.handler(s)
			var workers sync.WaitGroup
			for range copies {
				workers.Go(func() {
					app := babelqueue.NewApp(transport, babelqueue.WithDeadLetter(true))
					app.Handle(urn, handler)
					if _, err := app.Drain(t.Context(), queue, 0); err != nil {
						t.Error(err)
					}
				})
			}
			workers.Wait()
			t.Logf("%d copies at once: %d effects", copies, s.charges(t))
			require.Equal(t, test.once, s.charges(t) == 1)
		})
	}
}

// A message that an operator has sent again on purpose is replayed, by the line that the documentation of Replay has.
func TestReplay(t *testing.T) {
	s := newShop(t)
	transport := babelqueue.NewInMemoryTransport()
	app := babelqueue.NewApp(transport)
	app.Handle(urn, func(ctx context.Context, e babelqueue.Envelope) error {
		fn := func(ctx context.Context, tx pgx.Tx) error { return charge(ctx, tx, e) }
		if babelqueue.IsReplay(ctx) {
			_, err := s.guard.Replay(ctx, e.Meta.ID, fn)
			return err
		}
		_, err := s.guard.Process(ctx, e.Meta.ID, fn)
		return err
	})
	message, err := babelqueue.Make(urn, map[string]any{}, babelqueue.WithQueue(queue))
	require.NoError(t, err)
	body, err := message.Encode()
	require.NoError(t, err)
	replayed := map[string]string{babelqueue.HeaderReplayBypass: "1"}
	for i, headers := range []map[string]string{nil, nil, replayed} {
		require.NoError(t, transport.PublishWithHeaders(t.Context(), queue, string(body), headers))
		_, err := app.Drain(t.Context(), queue, 0)
		require.NoError(t, err)
		require.Equal(t, []int{1, 1, 2}[i], s.charges(t))
	}
}

// The App gives a message three attempts, one right after the other. What fails for good is in the dead letter queue.
func TestAttempts(t *testing.T) {
	s := newShop(t)
	transport := babelqueue.NewInMemoryTransport()
	app := babelqueue.NewApp(transport, babelqueue.WithDeadLetter(true))
	calls := 0
	app.Handle(urn, txidem.Wrap(s.guard, idOf, func(context.Context, pgx.Tx, babelqueue.Envelope) error {
		calls++
		return txidem.Permanent(context.DeadlineExceeded)
	}))
	_, err := app.Publish(t.Context(), urn, map[string]any{}, babelqueue.WithQueue(queue))
	require.NoError(t, err)
	_, err = app.Drain(t.Context(), queue, 0)
	require.NoError(t, err)
	require.Equal(t, 3, calls)
	require.Equal(t, 1, transport.Size(queue+".dlq"))
}

package babelqueue_test

import (
	"context"
	"errors"
	"testing"
	"time"

	babelqueue "github.com/babelqueue/babelqueue-go"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"txidem.test/babelqueue/orders"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

func count(t *testing.T, pool *pgxpool.Pool, query string) (n int) {
	t.Helper()
	require.NoError(t, pool.QueryRow(t.Context(), query).Scan(&n))
	return n
}

// newOrder returns the body of a message, and its id.
func newOrder(t *testing.T, number int) (body, id string) {
	t.Helper()
	message, err := babelqueue.Make(orders.Created, map[string]any{"number": number}, babelqueue.WithQueue(orders.Queue))
	require.NoError(t, err)
	text, err := message.Encode()
	require.NoError(t, err)
	return string(text), message.Meta.ID
}

func drain(t *testing.T, app *babelqueue.App, queue string) {
	t.Helper()
	_, err := app.Drain(t.Context(), queue, 0)
	require.NoError(t, err)
}

// Two copies of an order make one order and one invoice, and a third that Redrive marks as a replay makes another of each.
func TestOrders(t *testing.T) {
	pool := testdb.New(t).Pool(t)
	transport := babelqueue.NewInMemoryTransport()
	app, err := orders.New(pool, transport)
	require.NoError(t, err)
	body, _ := newOrder(t, 7)
	for range 2 {
		require.NoError(t, transport.Publish(t.Context(), orders.Queue, body))
	}
	for want := 1; want <= 2; want++ {
		drain(t, app, orders.Queue)
		sent, err := orders.Relay(t.Context(), pool, transport)
		require.NoError(t, err)
		require.Equal(t, 1, sent)
		drain(t, app, orders.InvoicesQueue)
		require.Equal(t, want, count(t, pool, `SELECT count(*) FROM orders WHERE number = 7`))
		require.Equal(t, want, count(t, pool, `SELECT count(*) FROM invoices WHERE number = 7`))

		require.NoError(t, transport.Publish(t.Context(), "parked", body))
		_, err = babelqueue.Redrive(t.Context(), transport, "parked", babelqueue.RedriveOptions{Bypass: true})
		require.NoError(t, err)
	}
}

// The App reads numbers as float64, and integers beyond 2^53 lose their last digits.
func TestLargeNumbers(t *testing.T) {
	pool := testdb.New(t).Pool(t)
	transport := babelqueue.NewInMemoryTransport()
	app, err := orders.New(pool, transport)
	require.NoError(t, err)
	body, _ := newOrder(t, 1<<53+1)
	require.NoError(t, transport.Publish(t.Context(), orders.Queue, body))
	drain(t, app, orders.Queue)
	require.Equal(t, 1<<53, count(t, pool, `SELECT number FROM orders`))
}

// The App drops the mark of a replay when it fails. The next attempt does it all the same.
func TestReplayFails(t *testing.T) {
	s := newShop(t)
	transport := babelqueue.NewInMemoryTransport()
	app := babelqueue.NewApp(transport)
	calls := 0
	app.Handle(orders.Created, orders.Once(s.guard, func(ctx context.Context, tx pgx.Tx, e envelope.Envelope) error {
		if calls++; calls == 2 {
			return errors.New("the replay fails")
		}
		_, err := tx.Exec(ctx, `INSERT INTO charges VALUES ($1)`, e.ID())
		return err
	}))
	body, _ := newOrder(t, 7)
	for _, headers := range []map[string]string{nil, {babelqueue.HeaderReplayBypass: "1"}, nil} {
		require.NoError(t, transport.PublishWithHeaders(t.Context(), orders.Queue, body, headers))
		drain(t, app, orders.Queue)
	}
	require.Equal(t, 3, calls)
	require.Equal(t, 2, s.charges(t))
}

// A worker is busy with a message, its broker takes it for dead and delivers a copy, and then it does die.
func TestWorkerDiesWithCopyInFlight(t *testing.T) {
	for name, c := range map[string]struct {
		open func(*pgxpool.Pool, babelqueue.Transport) (*babelqueue.App, error)
		lost bool
	}{
		"plain":       {openPlain, true},
		"the example": {orders.New, false},
	} {
		t.Run(name, func(t *testing.T) {
			pool := testdb.New(t).Pool(t)
			transport := babelqueue.NewInMemoryTransport()
			app, err := c.open(pool, transport)
			require.NoError(t, err)
			body, id := newOrder(t, 7)
			die := busyWorker(t, pool, id)
			require.NoError(t, transport.Publish(t.Context(), orders.Queue, body))
			drained := make(chan error, 1)
			go func() {
				_, err := app.Drain(context.Background(), orders.Queue, 0)
				drained <- err
			}()
			if c.lost {
				require.NoError(t, <-drained) // it has used up its attempts
				die()
			} else {
				awaitPatience(t, pool)
				die()
				require.NoError(t, <-drained)
			}
			require.Zero(t, transport.Size(orders.Queue)+transport.Size(orders.Queue+".dlq"))
			require.Equal(t, c.lost, count(t, pool, `SELECT count(*) FROM orders`) == 0)
		})
	}
}

// openPlain wraps the handler and leaves the App as it is. A copy waits for less time than the busy worker takes.
func openPlain(pool *pgxpool.Pool, transport babelqueue.Transport) (*babelqueue.App, error) {
	guard, err := txidem.New(pool, &txidem.Config{Consumer: orders.Created, InFlightWait: 50 * time.Millisecond})
	if err != nil {
		return nil, err
	}
	app := babelqueue.NewApp(transport)
	app.Handle(orders.Created, txidem.Wrap(guard, idOf, func(ctx context.Context, tx pgx.Tx, e babelqueue.Envelope) error {
		_, err := tx.Exec(ctx, `INSERT INTO orders VALUES ($1, 7)`, e.Meta.ID)
		return err
	}))
	return app, nil
}

// busyWorker has the message in its transaction until die ends its session, as the death of its process does.
func busyWorker(t *testing.T, pool *pgxpool.Pool, id string) (die func()) {
	t.Helper()
	conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig)
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: orders.Created})
	require.NoError(t, err)
	tx, err := conn.Begin(t.Context())
	require.NoError(t, err)
	_, err = guard.ClaimTx(t.Context(), tx, id)
	require.NoError(t, err)
	return func() { require.NoError(t, conn.Close(context.Background())) }
}

// awaitPatience returns when a session has waited for another one's transaction for longer than all attempts of openPlain do.
func awaitPatience(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	await.Until(t, "a session that waits for long", func() bool {
		return count(t, pool, `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()
			AND wait_event_type = 'Lock' AND clock_timestamp() - query_start > '500 ms'`) > 0
	})
}

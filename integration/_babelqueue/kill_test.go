package babelqueue_test

import (
	"context"
	"errors"
	"testing"
	"time"

	bqredis "github.com/babelqueue/babelqueue-go/redis"
	"github.com/jackc/pgx/v5/pgxpool"
	goredis "github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
	"txidem.test/babelqueue/orders"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

const kills = 20

// processing ends the name of the list in which the transport has what somebody works on.
const processing = ":processing"

// Orders keep coming while the workers are killed with SIGKILL. Each is stored once and has one invoice.
func TestKilledWorkers(t *testing.T) {
	url := startRedis(t)
	db := testdb.New(t)
	pool := db.Pool(t)
	b := openBroker(t, url)
	over := make(chan struct{})
	go func() {
		defer close(over)
		killWorkers(t, kills, db.DSN(), url)
	}()
	in := b.publishUntil(t, over)
	b.finish(t, pool)

	t.Logf("%d kills; %d orders in, each twice; %d messages brought back", kills, in, b.returned)
	require.NotZero(t, b.returned, "no worker had a message when it was killed")
	for what, query := range map[string]string{
		"orders":                `SELECT count(*) FROM orders`,
		"different orders":      `SELECT count(DISTINCT number) FROM orders`,
		"invoices":              `SELECT count(*) FROM invoices`,
		"orders with invoices":  `SELECT count(DISTINCT number) FROM invoices`,
		"messages for invoices": `SELECT count(DISTINCT message) FROM invoices`,
	} {
		require.Equal(t, in, count(t, pool, query), what)
	}
	for _, queue := range []string{orders.Queue, orders.InvoicesQueue} {
		require.Zero(t, b.length(t, queue+".dlq"))
	}
}

// broker is the Redis of a test.
type broker struct {
	*bqredis.Transport
	client   *goredis.Client
	returned int
}

func openBroker(t *testing.T, url string) *broker {
	t.Helper()
	options, err := goredis.ParseURL(url)
	require.NoError(t, err)
	client := goredis.NewClient(options)
	t.Cleanup(func() { _ = client.Close() })
	return &broker{Transport: bqredis.NewWithClient(client), client: client}
}

// publishUntil sends new orders, two copies of each, until the end of over, and returns how many there are. It sends no more
// than the workers can do.
func (b *broker) publishUntil(t *testing.T, over <-chan struct{}) (n int) {
	t.Helper()
	for {
		select {
		case <-over:
			return n
		case <-time.After(5 * time.Millisecond):
		}
		for b.length(t, orders.Queue) < 20 {
			n++
			body, _ := newOrder(t, n)
			require.NoError(t, b.Publish(t.Context(), orders.Queue, body))
			require.NoError(t, b.Publish(t.Context(), orders.Queue, body))
		}
	}
}

// finish does what is left, when nobody else is at work.
func (b *broker) finish(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	app, err := orders.New(pool, b)
	require.NoError(t, err)
	for b.left(t, pool) > 0 {
		for _, queue := range []string{orders.Queue, orders.InvoicesQueue} {
			b.giveBack(t, queue)
			drain(t, app, queue)
		}
		_, err = orders.Relay(t.Context(), pool, b)
		require.NoError(t, err)
	}
}

// left is how many messages are somewhere on their way.
func (b *broker) left(t *testing.T, pool *pgxpool.Pool) int {
	t.Helper()
	n := count(t, pool, `SELECT count(*) FROM outbox`)
	for _, queue := range []string{orders.Queue, orders.InvoicesQueue} {
		n += b.length(t, queue) + b.length(t, queue+processing)
	}
	return n
}

// giveBack puts back into the queue what workers had when they died. The transport never does.
func (b *broker) giveBack(t *testing.T, queue string) {
	t.Helper()
	for {
		err := b.client.LMove(context.Background(), queue+processing, queue, "LEFT", "RIGHT").Err()
		if errors.Is(err, goredis.Nil) {
			return
		}
		require.NoError(t, err)
		b.returned++
	}
}

func (b *broker) length(t *testing.T, queue string) int {
	t.Helper()
	n, err := b.client.LLen(t.Context(), queue).Result()
	require.NoError(t, err)
	return int(n)
}

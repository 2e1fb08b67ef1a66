package watermill

import (
	"context"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	watermilltx "github.com/txidem/txidem-go/contrib/watermill"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

const (
	charges = "charges"
	poison  = "charges.poison"
)

// shop is a router with a handler that charges, over Watermill's channels, which redeliver at once.
type shop struct {
	t          *testing.T
	pool       *pgxpool.Pool
	guard      *txidem.Guard
	channel    *gochannel.GoChannel
	deliveries chan time.Time // when each began
}

// then is what the handler of a test does after it has charged.
type then func(context.Context, *message.Message) error

// open starts a shop. Parked messages go to the given publisher, or to the channel. Middlewares are those behind Settle.
func open(t *testing.T, then then, parked message.Publisher, behind ...message.HandlerMiddleware) *shop {
	t.Helper()
	s := &shop{t: t, pool: testdb.New(t).Pool(t), deliveries: make(chan time.Time, 1000)}
	var err error
	s.guard, err = txidem.New(s.pool, &txidem.Config{Consumer: "ledger", InFlightWait: 50 * time.Millisecond})
	require.NoError(t, err)
	s.channel = gochannel.NewGoChannel(gochannel.Config{Persistent: true}, nil)
	if parked == nil {
		parked = s.channel
	}
	handle := txidem.Wrap(s.guard, watermilltx.UUID, func(ctx context.Context, tx pgx.Tx, msg *message.Message) error {
		if _, err := tx.Exec(ctx, `INSERT INTO charges (message) VALUES ($1)`, msg.UUID); err != nil {
			return err
		}
		return then(ctx, msg)
	})
	s.route(charges, watermilltx.Handler(handle), parked, behind...)
	return s
}

// route has the messages of a topic handled until the test ends.
func (s *shop) route(
	topic string, handle message.NoPublishHandlerFunc, parked message.Publisher, behind ...message.HandlerMiddleware,
) {
	s.t.Helper()
	settle, err := watermilltx.Settle(parked, poison)
	require.NoError(s.t, err)
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	require.NoError(s.t, err)
	router.AddMiddleware(s.count, settle)
	router.AddMiddleware(behind...)
	router.AddConsumerHandler("ledger", topic, s.channel, handle)
	ended := make(chan error, 1)
	go func() { ended <- router.Run(context.Background()) }() // it ends with Close
	s.t.Cleanup(func() {
		require.NoError(s.t, router.Close())
		require.NoError(s.t, <-ended)
	})
	<-router.Running()
}

// count sees each delivery.
func (s *shop) count(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		s.deliveries <- time.Now()
		return h(msg)
	}
}

func (s *shop) publish(id string) {
	s.t.Helper()
	require.NoError(s.t, s.channel.Publish(charges, message.NewMessage(id, nil)))
}

// next returns when the next delivery began.
func (s *shop) next() time.Time {
	s.t.Helper()
	return await.Receive(s.t, "a delivery", s.deliveries)
}

// requireCharges waits until there are so many.
func (s *shop) requireCharges(want int) {
	s.t.Helper()
	await.Until(s.t, "charges", func() bool { return count(s.t, s.pool, `SELECT count(*) FROM charges`) == want })
}

func count(t *testing.T, pool *pgxpool.Pool, query string) int {
	t.Helper()
	var n int
	require.NoError(t, pool.QueryRow(context.Background(), query).Scan(&n))
	return n
}

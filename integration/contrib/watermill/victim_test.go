package watermill

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	watermilltx "github.com/txidem/txidem-go/contrib/watermill"
	"github.com/txidem/txidem-go/txidem"
)

// envDSN makes this test binary a victim: a worker over that database.
const envDSN = "WATERMILLTX_TEST_DSN"

// topics are worked side by side. watermill-sql delivers the messages of one in their order, one at a time.
const topics = 3

func topic(n int) string { return fmt.Sprint("charges", n%topics) }

// receipts is the topic of the messages that go out, one for each charge.
const receipts = "receipts"

// Some charges go wrong at their first delivery: one in 400 takes longer than ackDeadline, and one in 100 fails.
const (
	slowEvery = 400
	failEvery = 100
)

// ledger charges and sends a receipt, and writes down each delivery.
type ledger struct{ pool *pgxpool.Pool }

func (l *ledger) charge(ctx context.Context, tx pgx.Tx, msg *message.Message) error {
	if _, err := tx.Exec(ctx, `INSERT INTO charges (message) VALUES ($1)`, msg.UUID); err != nil {
		return err
	}
	if err := send(tx, message.NewMessageWithContext(ctx, msg.UUID, []byte(`{}`))); err != nil {
		return err
	}
	n, err := strconv.Atoi(msg.UUID)
	if err != nil {
		return err
	}
	slow, fails := n%slowEvery == 0, n%failEvery == failEvery/2
	if !slow && !fails {
		time.Sleep(time.Duration(n%10) * time.Millisecond)
		return nil
	}
	delivered, err := l.delivered(ctx, msg)
	switch {
	case err != nil || delivered:
		return err
	case slow:
		<-ctx.Done() // the ack deadline
		return l.awaitRedelivery(context.WithoutCancel(ctx), msg)
	default:
		return errors.New("not today")
	}
}

// delivered reports whether another delivery of the message has finished.
func (l *ledger) delivered(ctx context.Context, msg *message.Message) (found bool, err error) {
	err = l.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM deliveries WHERE message = $1)`, msg.UUID).Scan(&found)
	return found, err
}

// awaitRedelivery keeps the handler running until another delivery has found the message in flight.
func (l *ledger) awaitRedelivery(ctx context.Context, msg *message.Message) error {
	for ; ; time.Sleep(20 * time.Millisecond) {
		if delivered, err := l.delivered(ctx, msg); err != nil || delivered {
			return err
		}
	}
}

// send publishes a receipt in the transaction.
func send(tx pgx.Tx, receipt *message.Message) error {
	outbox, err := sql.NewPublisher(sql.TxFromPgx(tx), sql.PublisherConfig{SchemaAdapter: sql.DefaultPostgreSQLSchema{}}, nil)
	if err != nil {
		return err
	}
	return outbox.Publish(receipts, receipt)
}

func printReceipt(ctx context.Context, tx pgx.Tx, receipt *message.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO receipts (charge) VALUES ($1)`, receipt.UUID)
	return err
}

// record writes down what the router is told, and after how long.
func (l *ledger) record(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		began := time.Now()
		produced, failed := h(msg)
		took := time.Since(began)
		ended := msg.Context().Err() != nil
		if _, err := l.pool.Exec(context.Background(), `INSERT INTO deliveries VALUES ($1, $2, $3, $4)`, msg.UUID, failed != nil,
			ended, took); err != nil {
			return nil, err
		}
		return produced, failed
	}
}

// newRouter makes a router that charges for the messages of all topics, and prints the receipts.
func newRouter(pool *pgxpool.Pool) (*message.Router, error) {
	publisher, err := newPublisher(pool)
	if err != nil {
		return nil, err
	}
	settle, err := watermilltx.Settle(publisher, poison)
	if err != nil {
		return nil, err
	}
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	l := &ledger{pool: pool}
	router.AddMiddleware(l.record, settle)
	if err := consume(router, pool, receipts, "printer", printReceipt); err != nil {
		return nil, err
	}
	for n := range topics {
		if err := consume(router, pool, topic(n), "ledger", l.charge); err != nil {
			return nil, err
		}
	}
	return router, nil
}

// consume adds a handler for a topic, whose tables it makes: a transaction in which something is published to it cannot.
func consume(router *message.Router, pool *pgxpool.Pool, topic, consumer string,
	handle func(context.Context, pgx.Tx, *message.Message) error,
) error {
	guard, err := txidem.New(pool, &txidem.Config{Consumer: consumer, InFlightWait: 100 * time.Millisecond})
	if err != nil {
		return err
	}
	subscriber, err := newSubscriber(pool)
	if err != nil {
		return err
	}
	if err := subscriber.SubscribeInitialize(topic); err != nil {
		return err
	}
	router.AddConsumerHandler(topic, topic, subscriber, watermilltx.Handler(txidem.Wrap(guard, watermilltx.UUID, handle)))
	return nil
}

// connections are what a router needs: one for each subscriber, one for each of its handlers, and some.
const connections = 4 * (topics + 1)

func newPool(ctx context.Context, dsn string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	config.MaxConns = connections
	return pgxpool.NewWithConfig(ctx, config)
}

// work is the life of a victim.
func work(dsn string) error {
	pool, err := newPool(context.Background(), dsn)
	if err != nil {
		return err
	}
	router, err := newRouter(pool)
	if err != nil {
		return err
	}
	go func() { fmt.Println("the router has ended:", router.Run(context.Background())) }()
	<-router.Running()
	return nil
}

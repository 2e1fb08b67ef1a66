package watermilltx_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	watermilltx "github.com/txidem/txidem-go/contrib/watermill"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// charge books a charge and sends a receipt, both in tx.
func charge(ctx context.Context, tx pgx.Tx, msg *message.Message) error {
	if _, err := tx.Exec(ctx, `INSERT INTO charges (id, body) VALUES ($1, $2)`, msg.UUID, []byte(msg.Payload)); err != nil {
		return err
	}
	// Transactional outbox: the receipt commits or rolls back with the charge.
	outbox, err := sql.NewPublisher(sql.TxFromPgx(tx), sql.PublisherConfig{SchemaAdapter: sql.DefaultPostgreSQLSchema{}}, nil)
	if err != nil {
		return err
	}
	return outbox.Publish("receipts", message.NewMessageWithContext(ctx, msg.UUID, msg.Payload))
}

func printReceipt(ctx context.Context, tx pgx.Tx, msg *message.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO receipts (charge) VALUES ($1)`, msg.UUID)
	return err
}

// shop is a router over the topics of watermill-sql.
type shop struct {
	pool      *pgxpool.Pool // for the handlers
	queues    sql.Beginner  // a separate pool, because a subscriber holds a connection while its message is handled
	publisher message.Publisher
	router    *message.Router
}

// open creates the tables and a router without handlers.
func open(ctx context.Context, dsn string) (*shop, error) {
	pool, err := pgxpool.New(ctx, dsn)
	if err != nil {
		return nil, err
	}
	if _, err := migrations.Apply(ctx, pool, nil); err != nil {
		return nil, err
	}
	if _, err := pool.Exec(ctx, `CREATE TABLE charges (id text, body json); CREATE TABLE receipts (charge text)`); err != nil {
		return nil, err
	}
	queuePool, err := pgxpool.New(ctx, dsn)
	if err != nil {
		return nil, err
	}
	queues := sql.BeginnerFromPgx(queuePool)
	publisher, err := sql.NewPublisher(queues, sql.PublisherConfig{
		SchemaAdapter:        sql.DefaultPostgreSQLSchema{},
		AutoInitializeSchema: true,
	}, nil)
	if err != nil {
		return nil, err
	}
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	settle, err := watermilltx.Settle(publisher, "poison")
	if err != nil {
		return nil, err
	}
	router.AddMiddleware(settle)
	return &shop{pool: pool, queues: queues, publisher: publisher, router: router}, nil
}

// consume registers a handler for a topic.
func (s *shop) consume(topic, consumer string, handle func(context.Context, pgx.Tx, *message.Message) error) error {
	guard, err := txidem.New(s.pool, &txidem.Config{Consumer: consumer, RequireID: true})
	if err != nil {
		return err
	}
	subscriber, err := sql.NewSubscriber(s.queues, sql.SubscriberConfig{
		SchemaAdapter:  sql.DefaultPostgreSQLSchema{},
		OffsetsAdapter: sql.DefaultPostgreSQLOffsetsAdapter{},
	}, nil)
	if err != nil {
		return err
	}
	if err := subscriber.SubscribeInitialize(topic); err != nil { // before anything is published to it in a transaction
		return err
	}
	s.router.AddConsumerHandler(consumer, topic, subscriber, watermilltx.Handler(txidem.Wrap(guard, watermilltx.UUID, handle)))
	return nil
}

// count returns how many charges and receipts there are.
func (s *shop) count(ctx context.Context) (charges, receipts int) {
	err := s.pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM charges), (SELECT count(*) FROM receipts)`).
		Scan(&charges, &receipts)
	if err != nil {
		log.Fatal(err)
	}
	return charges, receipts
}

// A charge that is published twice is booked once, and has one receipt.
func Example() {
	ctx := context.Background()
	shop, err := open(ctx, os.Getenv(dsnVariable))
	if err != nil {
		log.Fatal(err)
	}
	if err := shop.consume("receipts", "printer", printReceipt); err != nil {
		log.Fatal(err)
	}
	if err := shop.consume("charges", "ledger", charge); err != nil {
		log.Fatal(err)
	}
	go func() {
		if err := shop.router.Run(ctx); err != nil {
			log.Fatal(err)
		}
	}()
	for _, id := range []string{"c1", "c1", "c2"} {
		if err := shop.publisher.Publish("charges", message.NewMessage(id, []byte(`{"cents": 500}`))); err != nil {
			log.Fatal(err)
		}
	}
	charges, receipts := shop.count(ctx)
	for ; receipts < 2; charges, receipts = shop.count(ctx) {
		time.Sleep(10 * time.Millisecond)
	}
	if err := shop.router.Close(); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d charges, %d receipts\n", charges, receipts)
	// Output: 2 charges, 2 receipts
}

package watermill

import (
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ackDeadline is how long watermill-sql waits for an ack in these tests.
const ackDeadline = 1200 * time.Millisecond

// newSubscriber returns one of watermill-sql, which itself makes no pause before it delivers a message again.
func newSubscriber(pool *pgxpool.Pool) (*sql.Subscriber, error) {
	deadline := ackDeadline
	return sql.NewSubscriber(sql.BeginnerFromPgx(pool), sql.SubscriberConfig{
		SchemaAdapter:    sql.DefaultPostgreSQLSchema{SubscribeBatchSize: 20}, // all of which a killed worker leaves
		OffsetsAdapter:   sql.DefaultPostgreSQLOffsetsAdapter{},
		InitializeSchema: true,
		AckDeadline:      &deadline,
		PollInterval:     10 * time.Millisecond,
		ResendInterval:   time.Nanosecond,
		RetryInterval:    10 * time.Millisecond,
	}, watermill.NopLogger{})
}

func newPublisher(pool *pgxpool.Pool) (*sql.Publisher, error) {
	return sql.NewPublisher(sql.BeginnerFromPgx(pool), sql.PublisherConfig{
		SchemaAdapter:        sql.DefaultPostgreSQLSchema{},
		AutoInitializeSchema: true,
	}, watermill.NopLogger{})
}

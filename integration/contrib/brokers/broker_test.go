package brokers

import (
	"context"
	"testing"
	"time"

	"github.com/txidem/txidem-go/txidem/deadletter"
)

// What a broker and its consumer are set up with.
const (
	ackDeadline       = 2 * time.Second // after which it takes a worker for dead: slow handlers take longer
	workerConcurrency = 8               // handlers at once in a worker
)

// broker is a server with a queue. Its methods are called by one goroutine.
type broker interface {
	// start starts the server, and returns when it can be used: at first with empty queues, after kill with what it had.
	start(t *testing.T)

	// addDeadLetterQueue creates the destination for a consumer without a store.
	addDeadLetterQueue(ctx context.Context) error

	// addSubscriber creates a second subscriber, which receives what is published from then on.
	addSubscriber(ctx context.Context) error

	// kill ends the server with SIGKILL.
	kill()

	// address is what a worker needs to know to find the server.
	address() string

	// publish stores messages in the queue. It returns when the broker has confirmed all of them.
	publish(ctx context.Context, bodies [][]byte) error

	// left returns how many messages of the queue are not settled: waiting, delayed, or at work.
	left(ctx context.Context) (int, error)

	// parked returns the messages in the dead letter queue. It is called once, at the end.
	parked(ctx context.Context) ([][]byte, error)

	// subscribed returns all that the second subscriber receives. It is called once, at the end.
	subscribed(ctx context.Context) ([][]byte, error)
}

type handler = func(context.Context, message) error

// consumer has the messages of the queue handled, through the adapter, until ctx ends. An error has it called again.
// Dead letters go to the store, or to the dead letter queue if it is nil.
type consumer func(ctx context.Context, address string, store *deadletter.Store, handle handler) error

// unlessStored returns the adapter's Config.DeadLetter.
func unlessStored(store *deadletter.Store, destination string) string {
	if store != nil {
		return ""
	}
	return destination
}

// consumers are the consumers of all brokers, by the names of their tests.
var consumers = map[string]consumer{
	"nats":     consumeNATS,
	"sqs":      consumeSQS,
	"rabbitmq": consumeRabbitMQ,
	"redis":    consumeRedis,
	"kafka":    consumeKafka,
}

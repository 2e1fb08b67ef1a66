package brokers

import (
	"context"
	"testing"
	"time"
)

// What a broker and its consumer are set up with.
const (
	ackDeadline       = 2 * time.Second // after which it takes a worker for dead: slow handlers take longer
	workerConcurrency = 8               // handlers at once in a worker
)

// broker is a server with a queue and a dead letter queue. Its methods are called by one goroutine.
type broker interface {
	// start starts the server, and returns when it can be used: at first with empty queues, after kill with what it had.
	start(t *testing.T)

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
}

// consumer has the messages of the queue handled, through the adapter, until ctx ends. An error has it called again.
type consumer func(ctx context.Context, address string, handle func(context.Context, message) error) error

// consumers are the consumers of all brokers, by the names of their tests.
var consumers = map[string]consumer{
	"nats":     consumeNATS,
	"sqs":      consumeSQS,
	"rabbitmq": consumeRabbitMQ,
	"redis":    consumeRedis,
	"kafka":    consumeKafka,
}

// Package broker has the message brokers of the demo, with a file for each: how it is started, how messages get into a queue
// and, to copy from, how they are consumed.
package broker

import (
	"context"

	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Broker is a running broker.
type Broker interface {
	// Address is where workers connect.
	Address() string
	// Fill makes a queue and stores bodies in it, in their order, equal ones too.
	Fill(ctx context.Context, queue string, bodies [][]byte) error
	// Left returns how many messages of a queue are not acked yet.
	Left(ctx context.Context, queue string) (int, error)
	// Stop ends the broker and removes its files. It may be called for one that has not started well.
	Stop() error
}

// Queue is what a worker consumes.
type Queue struct {
	Kind    Kind
	Address string // of the broker
	Name    string
	Place   int // of the worker among those that work at a time; one that replaces another has its place
}

// Consume has handle process the messages of the queue, one at a time, until ctx ends. Dead letters go to the store, so
// no broker has a dead-letter queue.
func (q Queue) Consume(ctx context.Context, store *deadletter.Store, handle payment.Handler) error {
	return kinds[q.Kind].consume(ctx, q, store, handle)
}

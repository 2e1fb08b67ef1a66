// Package suite tests the consumer policy through a broker adapter. The tests of each adapter call [Run].
package suite

import (
	"context"
	"log/slog"
	"testing"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Queue is an empty source with an empty dead-letter destination, used by one test. Its methods fail that test on errors.
//
// It should be as strict as the broker allows: one ordered partition, an ack deadline of a few seconds, and a delivery limit
// of 5.
type Queue interface {
	// Publish returns when the broker has stored the messages, in order.
	Publish(messages []Raw)

	// Consume calls the adapter's Consume with its JSON(handle).
	Consume(ctx context.Context, handle Handler, o Options) error

	// Left returns how many messages are not settled: waiting, delayed or unacked. A message that was acked after its letter
	// went to Options.DeadLetterStore is settled, and the retry of that letter changes nothing.
	Left() int

	// DeadLetters returns the dead letters that were not sent back, without removing them.
	DeadLetters() []Letter

	// SendBack moves all dead letters to the source, as the adapter's README describes.
	SendBack()

	// Delete removes the source.
	Delete()
}

// Raw is a message at the broker.
type Raw struct {
	Body    []byte
	Headers map[string]string
}

// Letter is a dead letter. Its headers may include the adapter's.
type Letter struct {
	Raw
	Reason string
}

// Handler is what the adapter's JSON receives.
type Handler = func(context.Context, Payment) error

// Options are the fields that the Config of every adapter has.
type Options struct {
	Concurrency int
	GiveUpAfter int
	Backoff     txidem.Backoff
	Logger      *slog.Logger
	Health      *txidem.Health
	Observer    txidem.ConsumerObserver

	// DeadLetterStore replaces the queue's dead-letter destination.
	DeadLetterStore *deadletter.Store
}

// Broker is a server with its adapter.
type Broker struct {
	// NewQueue is called concurrently.
	NewQueue func(t *testing.T) Queue

	// Ordered says that effects must follow the order of the queue, also across a pause.
	Ordered bool
}

// Run runs every scenario as a subtest.
func Run(t *testing.T, b Broker) {
	t.Helper()
	t.Run("Backlog", func(t *testing.T) { backlog(t, b) }) // measures the heap, so it runs alone
	for name, scenario := range map[string]func(*testing.T, Broker){
		"Outage":                   outage,
		"RecordTableMissing":       recordTableMissing,
		"ColumnDropped":            columnDropped,
		"BadRelease/Misuse":        badRelease(misuse),
		"BadRelease/MissingColumn": badRelease(missingColumn),
		"Poison/Permanent":         poisonRun(permanent),
		"Poison/Error":             poisonRun(failing),
		"Poison/Misuse":            poisonRun(misuse),
		"Poison/MissingColumn":     poisonRun(missingColumn),
		"Poison/Replay":            replay,
		"Reasons":                  reasons,
		"Payloads":                 payloads,
		"RoundTrips":               roundTrips,
		"Store/Retry":              storeRetry,
		"Store/Causes":             storeCauses,
		"Store/HalfCommitted":      storeHalfCommitted,
		"Store/Unavailable":        storeUnavailable,
		"Store/TooLarge":           storeTooLarge,
		"Store/TableMissing":       storeTableMissing,
		"Store/OneConnection":      storeOneConnection,
		"SourceMissing":            sourceMissing,
		"SourceDeleted":            sourceDeleted,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, b)
		})
	}
}

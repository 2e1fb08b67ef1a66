package txidem

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Health reports whether consumers are processing messages. Put it in the Config of any number of broker adapters, and call
// Err from a readiness probe. Do not use it for liveness: a paused consumer resumes without a restart.
//
// The zero value is ready to use, and is safe for concurrent use.
type Health struct {
	mu     sync.Mutex
	latest []ConsumerEvent // of each consumer that is running or has failed
}

var errNoConsumer = errors.New("txidem: no consumer is running")

// Err returns nil if at least one consumer is running, none is paused, and none has stopped with an error since its source was
// last started. Otherwise it wraps the causes.
func (h *Health) Err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.latest) == 0 {
		return errNoConsumer
	}
	var problems []error
	for _, e := range h.latest {
		if e.Err != nil {
			problems = append(problems, fmt.Errorf("txidem: %s consumer of %q %s: %w",
				e.Consumer.Broker, e.Consumer.Source, e.Kind, e.Err))
		}
	}
	return errors.Join(problems...)
}

// ObserveConsumer implements [ConsumerObserver].
func (h *Health) ObserveConsumer(_ context.Context, e ConsumerEvent) {
	startOrStop := e.Kind == ConsumerStarted || e.Kind == ConsumerStopped
	if e.Consumer == nil || !startOrStop && e.Kind != ConsumerPaused && e.Kind != ConsumerResumed {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.latest = slices.DeleteFunc(h.latest, func(old ConsumerEvent) bool {
		replaced := startOrStop && old.Kind == ConsumerStopped && *old.Consumer == *e.Consumer
		return old.Consumer == e.Consumer || replaced
	})
	if e.Kind != ConsumerStopped || e.Err != nil {
		h.latest = append(h.latest, e)
	}
}

// Package background runs an adapter's consumer concurrently with a test.
package background

import (
	"context"
	"sync"
	"testing"
)

// Run calls consume in a goroutine. stop cancels its context and returns its result; it may be called repeatedly, and is
// called when the test ends.
func Run(t *testing.T, consume func(context.Context) error) (stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- consume(ctx) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
	t.Cleanup(func() { _ = stop() })
	return stop
}

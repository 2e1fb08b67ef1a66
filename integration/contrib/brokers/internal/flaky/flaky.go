// Package flaky provides a handler for testing that an adapter backs off between retries.
package flaky

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const failures = 2

// Handler fails twice and then succeeds. The zero value is ready, and safe for concurrent use.
type Handler[M any] struct {
	mu    sync.Mutex
	calls []time.Time
}

// Handle is the function to pass to an adapter.
func (h *Handler[M]) Handle(context.Context, M) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, time.Now())
	if len(h.calls) <= failures {
		return errors.New("not yet")
	}
	return nil
}

// Succeeded reports whether a call has succeeded.
func (h *Handler[M]) Succeeded() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.calls) > failures
}

// RequireBackoff asserts that each failure caused one retry, no sooner than the shortest delay of txidem.Settle. A slow
// machine can only lengthen the delays.
func (h *Handler[M]) RequireBackoff(t *testing.T) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	require.Len(t, h.calls, failures+1)
	for i := range failures {
		require.GreaterOrEqual(t, h.calls[i+1].Sub(h.calls[i]), 500*time.Millisecond, "delay before retry %d", i+1)
	}
}

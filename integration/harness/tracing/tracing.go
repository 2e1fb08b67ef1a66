// Package tracing watches whether a txidem.Tracer is told what it was promised.
package tracing

import (
	"context"
	"sync"
	"testing"

	"github.com/txidem/txidem-go/txidem"
)

// step is one that has begun.
type step struct {
	txidem.Step
	in     *step // the one that it is in, or nil
	within *step // the one in it that has not ended, or nil
	ended  bool
}

type stepKey struct{}

// Watched returns a tracer that fails the test unless every step is in the one that it belongs to, one at a time, and ends
// once, and before that one does. What a handler begins is by itself.
func Watched(t *testing.T) txidem.Tracer {
	var mu sync.Mutex
	return func(ctx context.Context, s txidem.Step) (context.Context, func(txidem.Outcome, error)) {
		mu.Lock()
		defer mu.Unlock()
		this := &step{Step: s}
		if in, _ := ctx.Value(stepKey{}).(*step); in != nil && in.Kind != txidem.StepHandler {
			if in.ended || in.within != nil {
				t.Errorf("step %s of %q begins in %s, which has ended (%v), or has another one in it", s.Kind, s.ID, in.Kind, in.ended)
			}
			this.in, in.within = in, this
		}
		return context.WithValue(ctx, stepKey{}, this), func(outcome txidem.Outcome, err error) {
			mu.Lock()
			defer mu.Unlock()
			if this.ended || this.within != nil {
				t.Errorf("step %s of %q ends (%v, %v) again (%v), or before the one in it", s.Kind, s.ID, outcome, err, this.ended)
			}
			this.ended = true
			if this.in != nil {
				this.in.within = nil
			}
		}
	}
}

// Package progress lets the consumer policy see whether a handler ran. A wrapped handler also returns nil for a duplicate,
// which says nothing about whether the handler works.
package progress

import (
	"context"
	"sync/atomic"
)

// Report collects the deliveries made with one context. It is safe for concurrent use.
type Report struct {
	Delivered atomic.Bool // a message was passed to txidem
	Handled   atomic.Bool // it neither failed nor was a duplicate
	Grouped   atomic.Bool // its handler uses GroupBy

	FailedID atomic.Pointer[string] // of the latest single message that failed
}

type key struct{}

// Watch returns a context whose deliveries are noted in r.
func Watch(ctx context.Context, r *Report) context.Context { return context.WithValue(ctx, key{}, r) }

// NoteGrouped records that a handler uses GroupBy, if ctx is watched.
func NoteGrouped(ctx context.Context) {
	if r, ok := ctx.Value(key{}).(*Report); ok {
		r.Grouped.Store(true)
	}
}

// NoteFailure records the id of a failed message, if ctx is watched.
func NoteFailure(ctx context.Context, id string) {
	if r, ok := ctx.Value(key{}).(*Report); ok {
		r.FailedID.Store(&id)
	}
}

// Note records a delivery, if ctx is watched.
func Note(ctx context.Context, handled bool) {
	if r, ok := ctx.Value(key{}).(*Report); ok {
		r.Delivered.Store(true)
		r.Handled.CompareAndSwap(false, handled)
	}
}

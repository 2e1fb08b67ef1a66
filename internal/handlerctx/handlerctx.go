// Package handlerctx records in a handler's context what its delivery holds. A Guard that is called from the handler can then
// fail with a clear error instead of waiting for its own caller.
package handlerctx

import (
	"context"
	"slices"
	"sync/atomic"
)

// PoolID identifies a connection pool. Its dynamic type is comparable.
type PoolID any

// Scope identifies a set of records. Different pools count as different databases: BeforeConnect can send them anywhere.
type Scope struct {
	Pool                    PoolID
	Schema, Table, Consumer string
}

// Holding is what a delivery holds while its handler runs.
type Holding struct {
	Scope *Scope
	IDs   []string // the claimed messages, in ascending order
	Conn  bool     // a connection of the pool; false for a lease
}

// frame is the context of one handler.
type frame struct {
	context.Context
	Holding
	returned atomic.Bool
}

type key struct{}

func (f *frame) Value(k any) any {
	if k == (key{}) {
		return f
	}
	return f.Context.Value(k)
}

// Call calls handler with a context that records h until the handler returns.
func (h Holding) Call(ctx context.Context, handler func(context.Context) error) error {
	f := &frame{Context: ctx, Holding: h}
	defer f.returned.Store(true)
	return handler(f)
}

// HoldsMessage reports whether ctx comes from a running handler that has claimed the message.
func HoldsMessage(ctx context.Context, scope *Scope, id string) bool {
	return holds(ctx, func(h Holding) bool {
		_, found := slices.BinarySearch(h.IDs, id)
		return found && *h.Scope == *scope
	})
}

// HoldsConn reports whether ctx comes from a running handler that has a connection of the pool.
func HoldsConn(ctx context.Context, pool PoolID) bool {
	return holds(ctx, func(h Holding) bool { return h.Conn && h.Scope.Pool == pool })
}

func holds(ctx context.Context, match func(Holding) bool) bool {
	for f := innermost(ctx); f != nil; f = innermost(f.Context) {
		if !f.returned.Load() && match(f.Holding) {
			return true
		}
	}
	return false
}

func innermost(ctx context.Context) *frame {
	f, _ := ctx.Value(key{}).(*frame)
	return f
}

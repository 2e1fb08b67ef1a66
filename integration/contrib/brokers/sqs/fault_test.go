package test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/aws/smithy-go/middleware"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// before calls f before each of the consumer's requests of type In. An error replaces the request.
func before[In any](q *queue, f func(context.Context, *In) error) {
	q.intercept(func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (
		middleware.InitializeOutput, middleware.Metadata, error,
	) {
		if request, ok := in.Parameters.(*In); ok {
			if err := f(ctx, request); err != nil {
				return middleware.InitializeOutput{}, middleware.Metadata{}, err
			}
		}
		return next.HandleInitialize(ctx, in)
	})
}

func failOnce[In any](q *queue, err error) {
	var failed atomic.Bool
	before(q, func(context.Context, *In) error {
		if failed.Swap(true) {
			return nil
		}
		return err
	})
}

// logs collects the consumer's log.
type logs struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logs) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (q *queue) awaitLog(want string) {
	q.t.Helper()
	await.Until(q.t, "a log entry with "+want, func() bool { return strings.Contains(q.logs.String(), want) })
}

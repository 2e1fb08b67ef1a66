package test

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

var shortBackoff = txidem.Backoff{Initial: 10 * time.Millisecond, Max: 100 * time.Millisecond}

// worker is a running call of Consume.
type worker struct {
	t     *testing.T
	stop  func() error
	ended chan error

	mu  sync.Mutex
	log strings.Builder
}

func (q *queue) start(js jetstream.JetStream, consumer jetstream.Consumer, handle natstx.Handler, cfg natstx.Config) *worker {
	q.t.Helper()
	w := &worker{t: q.t, ended: make(chan error, 1)}
	if cfg.DeadLetterStore == nil {
		cfg.DeadLetter = cmp.Or(cfg.DeadLetter, "dead.charges")
	}
	cfg.Logger = slog.New(slog.NewTextHandler(w, nil))
	w.stop = background.Run(q.t, func(ctx context.Context) error {
		err := natstx.Consume(ctx, js, consumer, handle, &cfg)
		w.ended <- err
		return err
	})
	q.t.Cleanup(func() {
		if q.t.Failed() {
			q.t.Log(w.logged())
		}
		// This ends the open pull requests, which saves waiting for them. The test may have deleted the consumer already.
		info := consumer.CachedInfo()
		_ = q.js.DeleteConsumer(context.Background(), info.Stream, info.Name)
	})
	return w
}

// work starts a worker with short retry delays.
func (q *queue) work(js jetstream.JetStream, handle natstx.Handler) *worker {
	q.t.Helper()
	return q.start(js, q.consumer, handle, natstx.Config{Backoff: shortBackoff})
}

func (w *worker) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(line)
}

func (w *worker) logged() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.String()
}

func (w *worker) awaitLog(text string) {
	w.t.Helper()
	await.Until(w.t, "a log entry with "+text, func() bool { return strings.Contains(w.logged(), text) })
}

// result waits for Consume to return by itself.
func (w *worker) result() error {
	w.t.Helper()
	return await.Receive(w.t, "an error from Consume", w.ended)
}

func accept(context.Context, jetstream.Msg) error { return nil }

// refuseBad dead-letters the body "bad" and accepts any other.
func refuseBad(ctx context.Context, msg jetstream.Msg) error {
	if string(msg.Data()) == "bad" {
		return refuse(ctx, msg)
	}
	return nil
}

// recording reports the headers of each delivery before it calls next.
func recording(next natstx.Handler) (natstx.Handler, <-chan nats.Header) {
	seen := make(chan nats.Header, 100)
	return func(ctx context.Context, msg jetstream.Msg) error {
		seen <- maps.Clone(msg.Headers())
		return next(ctx, msg)
	}, seen
}

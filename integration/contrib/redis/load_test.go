package redis

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/txidem"
)

// load is a broker's: workers that have messages delivered until the server was killed as often as it should be.
type load struct {
	t        *testing.T
	srv      *redisserver.Server
	over     atomic.Bool
	done     atomic.Int64 // deliveries without an error
	away     atomic.Int64 // those that failed since the server could not be had
	restarts atomic.Int64
	messages [300]history
}

// history is what is known of a message.
type history struct {
	runs     atomic.Int32 // how often its handler has succeeded
	holders  atomic.Int32 // those at work on it
	unstored atomic.Int32 // how often it could not be remembered after that
}

func newLoad(t *testing.T) *load { return &load{t: t, srv: redisserver.Start(t)} }

// run has n workers at work, each by its own deliver, while the server is killed under them.
func (l *load) run(n int, work func(worker int)) {
	l.t.Helper()
	var workers sync.WaitGroup
	for worker := range n {
		workers.Go(func() {
			for !l.over.Load() {
				work(worker)
			}
		})
	}
	defer workers.Wait()
	defer l.over.Store(true)
	for range need.Size(3, 10) {
		done, away := l.done.Load(), l.away.Load()
		await.Until(l.t, "deliveries go on", func() bool { return l.done.Load() >= done+200 })
		l.srv.Kill()
		await.Until(l.t, "deliveries fail while the server is away", func() bool { return l.away.Load() > away })
		l.srv.Restart()
		l.restarts.Add(1)
	}
}

// deliver counts how a delivery of the message ends.
func (l *load) deliver(handle func(context.Context, int) error, message int) error {
	err := handle(l.t.Context(), message)
	switch {
	case err == nil:
		l.done.Add(1)
	case !errors.Is(err, txidem.ErrInFlight):
		l.away.Add(1)
	}
	return err
}

// observer notes what could not be remembered, which fails since the server is away too.
func (l *load) observer() txidem.Option {
	return txidem.WithObserver(func(_ context.Context, e txidem.DeliveryEvent) {
		if e.RememberErr != nil {
			l.away.Add(1)
			l.of(e.ID).unstored.Add(1)
		}
	})
}

func idOf(message int) string { return fmt.Sprint(message) }

func (l *load) of(id string) *history {
	var message int
	_, _ = fmt.Sscan(id, &message)
	return &l.messages[message]
}

// finish delivers each message once more, until that succeeds: handlers refuse some, and for a moment the client goes by
// what it last knew of the server. Then each has run, and a second time only when it could not be remembered.
func (l *load) finish(handle func(context.Context, int) error) {
	l.t.Helper()
	again := 0
	for message := range l.messages {
		await.Until(l.t, "a delivery succeeds", func() bool { return l.deliver(handle, message) == nil })
		h := &l.messages[message]
		require.Positive(l.t, h.runs.Load(), "message %d is lost", message)
		require.LessOrEqual(l.t, h.runs.Load(), 1+h.unstored.Load(), "message %d has run again without a reason", message)
		again += int(h.runs.Load()) - 1
	}
	l.t.Logf("%d kills, %d deliveries, %d failed, %d messages ran again",
		l.restarts.Load(), l.done.Load(), l.away.Load(), again)
}

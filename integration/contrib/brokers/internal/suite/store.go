package suite

import (
	"log/slog"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const letterTable = "txidem_dead_letters"

// withStore creates the dead-letter table, and gives later consumers a store instead of the queue's destination.
func (w *world) withStore() *world {
	w.t.Helper()
	_, err := migrations.Apply(w.t.Context(), w.pool, &migrations.Config{Table: recordTable, DeadLetters: true})
	require.NoError(w.t, err)
	w.store = w.newStore(deadletter.DefaultMaxSize)
	return w
}

func (w *world) newStore(maxSize int) *deadletter.Store {
	w.t.Helper()
	store, err := deadletter.New(w.pool, &deadletter.Config{
		Consumer: "suite", MaxSize: maxSize, PollInterval: 50 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(w.t, err)
	return store
}

func (w *world) stored() []deadletter.Letter {
	w.t.Helper()
	letters, err := w.store.List(w.t.Context(), deadletter.Filter{})
	require.NoError(w.t, err)
	return letters
}

// awaitStored waits until n letters are stored and every message is settled, and returns the letters.
func (w *world) awaitStored(c *consumer, n int) []deadletter.Letter {
	w.t.Helper()
	w.untilRunning(c, "stored letters", func() bool { return len(w.stored()) >= n })
	w.untilRunning(c, "no unsettled message", func() bool { return w.Left() == 0 })
	letters := w.stored()
	require.Len(w.t, letters, n)
	require.Empty(w.t, w.DeadLetters(), "dead letters at the broker")
	return letters
}

func (w *world) markAll() {
	w.t.Helper()
	marked, err := w.store.Retry(w.t.Context(), deadletter.Filter{})
	require.NoError(w.t, err)
	require.Positive(w.t, marked, "marked letters")
}

// awaitRetries waits until no letter is marked, and returns those that remain.
func (w *world) awaitRetries(c *consumer) (letters []deadletter.Letter) {
	w.t.Helper()
	w.untilRunning(c, "no marked letter", func() bool {
		letters = w.stored()
		return !slices.ContainsFunc(letters, func(l deadletter.Letter) bool { return l.Marked })
	})
	return letters
}

func (w *world) retryAll(c *consumer) []deadletter.Letter {
	w.t.Helper()
	w.markAll()
	return w.awaitRetries(c)
}

// untilRunning is until, but fails as soon as Consume returns.
func (w *world) untilRunning(c *consumer, what string, reached func() bool) {
	w.t.Helper()
	w.until(what, func() bool {
		if c.ended.Load() {
			w.t.Fatalf("Consume returned %v", c.stop())
		}
		return reached()
	})
}

// payload returns what was published as Raw.Body. A Redis entry has only fields, so there it is the field "data".
func payload(l deadletter.Letter) []byte {
	if l.Body == nil {
		return l.Headers.Get("data")
	}
	return l.Body
}

// Package letterbox gives the tests of the broker adapters a dead-letter store.
package letterbox

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Box is a DeadLetterStore and a guard, on a database of their own.
type Box struct {
	*deadletter.Store
	t     *testing.T
	pool  *pgxpool.Pool
	Guard *txidem.Guard
}

// New returns an empty Box for the consumer "ledger".
func New(t *testing.T) *Box {
	t.Helper()
	b := &Box{t: t, pool: testdb.New(t).Pool(t)}
	_, err := migrations.Apply(t.Context(), b.pool, &migrations.Config{DeadLetters: true})
	require.NoError(t, err)
	b.Store = b.With(deadletter.Config{})
	b.Guard, err = txidem.New(b.pool, &txidem.Config{Consumer: "ledger"})
	require.NoError(t, err)
	return b
}

// With returns another Store on the same database.
func (b *Box) With(cfg deadletter.Config) *deadletter.Store {
	b.t.Helper()
	cfg.Consumer, cfg.PollInterval = "ledger", cmp.Or(cfg.PollInterval, 20*time.Millisecond)
	cfg.Logger = slog.New(slog.DiscardHandler)
	other, err := deadletter.New(b.pool, &cfg)
	require.NoError(b.t, err)
	return other
}

// Letters returns all letters.
func (b *Box) Letters() []deadletter.Letter {
	b.t.Helper()
	letters, err := b.List(b.t.Context(), deadletter.Filter{})
	require.NoError(b.t, err)
	return letters
}

// Only requires exactly one letter, and returns it.
func (b *Box) Only() deadletter.Letter {
	b.t.Helper()
	letters := b.Letters()
	require.Len(b.t, letters, 1)
	return letters[0]
}

// MarkAll marks every letter for retry.
func (b *Box) MarkAll() {
	b.t.Helper()
	_, err := b.Retry(b.t.Context(), deadletter.Filter{})
	require.NoError(b.t, err)
}

// RetryAll marks every letter, and waits until each has been retried.
func (b *Box) RetryAll() {
	b.t.Helper()
	b.MarkAll()
	await.Until(b.t, "the retries", func() bool { return !slices.ContainsFunc(b.Letters(), marked) })
}

// Await waits until there are n letters and none is marked.
func (b *Box) Await(n int) (letters []deadletter.Letter) {
	b.t.Helper()
	await.Until(b.t, strconv.Itoa(n)+" unmarked letters", func() bool {
		letters = b.Letters()
		return len(letters) == n && !slices.ContainsFunc(letters, marked)
	})
	return letters
}

func marked(l deadletter.Letter) bool { return l.Marked }

// FailAfterCommit returns a handler whose first call commits and then fails, and the number of its effects.
func FailAfterCommit[M any](b *Box, id func(M) string) (func(context.Context, M) error, *atomic.Int32) {
	var calls, effects atomic.Int32
	handle := txidem.Wrap(b.Guard, id, func(context.Context, pgx.Tx, M) error {
		effects.Add(1)
		return nil
	})
	return func(ctx context.Context, msg M) error {
		if err := handle(ctx, msg); err != nil || calls.Add(1) > 1 {
			return err
		}
		return txidem.Permanent(errors.New("failed after the commit"))
	}, &effects
}

// AfterPut is an observer that is called between the commit of a letter and the ack.
type AfterPut func()

// ObserveConsumer implements txidem.ConsumerObserver.
func (f AfterPut) ObserveConsumer(_ context.Context, e txidem.ConsumerEvent) {
	if e.Kind == txidem.MessageDeadLettered {
		f()
	}
}

// Lines returns each field as "name=value".
func Lines(fields deadletter.Fields) (all []string) {
	for _, f := range fields {
		all = append(all, f.Name+"="+string(f.Value))
	}
	return all
}

// Fields returns alternating names and values as Fields.
func Fields(flat ...string) (fs deadletter.Fields) {
	for pair := range slices.Chunk(flat, 2) {
		fs = append(fs, deadletter.Field{Name: pair[0], Value: []byte(pair[1])})
	}
	return fs
}

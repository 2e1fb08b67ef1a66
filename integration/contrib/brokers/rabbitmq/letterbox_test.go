package test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// letterbox is a dead-letter store and a guard in a database of their own.
type letterbox struct {
	t     *testing.T
	store *deadletter.Store
	guard *txidem.Guard
}

func newLetterbox(t *testing.T) *letterbox {
	t.Helper()
	pool := testdb.New(t).Pool(t)
	_, err := migrations.Apply(t.Context(), pool, &migrations.Config{DeadLetters: true})
	require.NoError(t, err)
	store, err := deadletter.New(pool, &deadletter.Config{Consumer: "ledger", PollInterval: 20 * time.Millisecond})
	require.NoError(t, err)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", RequireID: true})
	require.NoError(t, err)
	return &letterbox{t: t, store: store, guard: guard}
}

// await waits until there are n letters and none is marked.
func (b *letterbox) await(n int) (letters []deadletter.Letter) {
	b.t.Helper()
	await.Until(b.t, fmt.Sprintf("%d unmarked letters", n), func() bool {
		var err error
		letters, err = b.store.List(b.t.Context(), deadletter.Filter{})
		require.NoError(b.t, err)
		for _, l := range letters {
			if l.Marked {
				return false
			}
		}
		return len(letters) == n
	})
	return letters
}

func (b *letterbox) retry() {
	b.t.Helper()
	_, err := b.store.Retry(b.t.Context(), deadletter.Filter{})
	require.NoError(b.t, err)
}

// failAfterCommit returns a handler whose first call commits and then fails, and the number of its effects.
func failAfterCommit[M any](b *letterbox, id func(M) string) (func(context.Context, M) error, *atomic.Int32) {
	var calls, effects atomic.Int32
	handle := txidem.Wrap(b.guard, id, func(context.Context, pgx.Tx, M) error {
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

// lines returns each field as "name=value".
func lines(fields deadletter.Fields) (all []string) {
	for _, f := range fields {
		all = append(all, f.Name+"="+string(f.Value))
	}
	return all
}

// afterPut is an observer that is called between the commit of a letter and the ack.
type afterPut func()

func (f afterPut) ObserveConsumer(_ context.Context, e txidem.ConsumerEvent) {
	if e.Kind == txidem.MessageDeadLettered {
		f()
	}
}

package deadletters

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func oneConnection(c *pgxpool.Config) { c.MaxConns = 1 }

// exercise takes letters through every statement of the Store.
func exercise(t *testing.T, w *world) {
	t.Helper()
	require.NoError(t, w.store.Check(t.Context()))
	w.put(letter(1), letter(2), letter(3), letter(4), letter(5))
	book, postponed := w.book(), false
	require.NoError(t, book(t.Context(), letter(2)))
	run(t, w.newStore(deadletter.Config{Consumer: "ledger", Lease: 30 * time.Millisecond}), func(ctx context.Context, l deadletter.Letter) error {
		switch {
		case l.MessageID == "m3":
			return errors.New("still broken")
		case l.MessageID == "m4" && !postponed:
			postponed = true
			return txidem.Unavailable(errors.New("provider is down"))
		default:
			return book(ctx, l)
		}
	})
	assert.EqualValues(t, 4, w.retry(deadletter.Filter{
		IDs: []int64{1, 2, 3, 4, 5}, MessageIDs: []string{"m1", "m2", "m3", "m4"}, Source: source, Cause: txidem.CauseExhausted,
		Error: "frozen", Since: time.Now().Add(-time.Hour), Before: time.Now().Add(time.Hour),
	}))
	w.awaitNoneMarked()
	w.requireEffects(3)
	assert.Equal(t, []string{"m3", "m5"}, messageIDs(w.list(all)))
	groups, err := w.store.Groups(t.Context(), all)
	require.NoError(t, err)
	assert.Len(t, groups, 2)
	n, err := w.store.Discard(t.Context(), all)
	require.NoError(t, err)
	assert.EqualValues(t, 2, n)
}

func TestPoolOfOneConnection(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) { exercise(t, newWorld(t, mode, oneConnection)) })
}

package records

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// An operator has a message processed once more. A replay that fails leaves the record as it was.
func TestReplay(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode)
		w.RequireOutcome(txidem.Processed, "m", w.OK)
		const record = `SELECT xmin::text::bigint FROM txidem_messages`
		before := w.Count(record)
		_, err := w.Guard.Replay(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error {
			require.NoError(t, w.OK(ctx, tx))
			return fixture.ErrPoison
		})
		require.Equal(t, fixture.ErrPoison, err)
		require.Equal(t, before, w.Count(record))

		for _, id := range []string{"m", "never processed"} {
			outcome, err := w.Guard.Replay(t.Context(), id, w.OK)
			require.NoError(t, err)
			require.Equal(t, txidem.Processed, outcome)
			w.RequireOutcome(txidem.Duplicate, id, w.OK)
		}
		require.True(t, w.Events.List()[1].Replay)
		require.False(t, w.Events.List()[0].Replay)
		require.Equal(t, 3, w.Count(`SELECT count(*) FROM biz`))
		require.Equal(t, 2, w.Count(`SELECT count(*) FROM txidem_messages`))
	})
}

// A replay waits for a copy in flight, and is refused where that takes too long, and for a message that is leased.
func TestReplayOfWhatIsInFlight(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	hasty := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, InFlightWait: time.Millisecond})
	first := w.Hold(w.Guard, "m")
	_, err := hasty.Replay(t.Context(), "m", w.OK)
	require.ErrorIs(t, err, txidem.ErrInFlight)
	replayed := make(chan error)
	go func() {
		_, err := w.Guard.Replay(t.Context(), "m", w.OK)
		replayed <- err
	}()
	w.WaitForLockWaiters(1)
	first.End(nil)
	require.NoError(t, <-replayed)
	w.RequireCalls(2)

	l := lease(w, "leased")
	_, err = w.Guard.Replay(t.Context(), "leased", w.OK)
	require.ErrorIs(t, err, txidem.ErrInFlight)
	lapse(w)
	_, err = w.Guard.Replay(t.Context(), "leased", w.OK)
	require.NoError(t, err)
	require.ErrorIs(t, l.Confirm(t.Context()), txidem.ErrLeaseLost)
}

// Replays at once each run, one after the other.
func TestReplaysAtOnce(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(3))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	counts := fixture.DeliverConcurrently(t, 3, func(int) (txidem.Outcome, error) { return w.Guard.Replay(t.Context(), "m", w.OK) })
	require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 3}, counts)
	require.Equal(t, 4, w.Count(`SELECT count(*) FROM biz`))
	require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages`))
}

// A message that is too old to be delivered can be replayed.
func TestReplayOfAnOldMessage(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, fixture.MadeAt(time.Now().Add(-2*fixture.Retention)))
	_, err := w.Process("m")
	require.ErrorIs(t, err, txidem.ErrTooOld)
	outcome, err := w.Guard.Replay(t.Context(), "m", w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
}

// The records of many messages go, by their ids and by the time of their processing.
func TestForgetMany(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	ids := fixture.Numbered("m%02d", 20)
	w.DeliverBatch(w.InsertAll, ids)
	l := lease(w, "leased")
	removed, err := w.Guard.ForgetMany(t.Context(), append([]string{"unknown", "leased", ""}, ids[:10]...))
	require.ErrorIs(t, err, txidem.ErrInFlight, "the others are gone all the same")
	require.EqualValues(t, 10, removed)
	require.NoError(t, l.Release(t.Context()))

	w.Exec(`UPDATE txidem_messages SET processed_at = now() - interval '1 day' WHERE message_id >= 'm15'`)
	w.RequireOutcome(txidem.Processed, "now", w.OK)
	other := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: "email"})
	_, err = other.Process(t.Context(), "other", w.OK)
	require.NoError(t, err)
	w.Exec(`UPDATE txidem_messages SET processed_at = now() - interval '1 day' WHERE consumer = 'email'`)
	var steps int
	o := txidem.SweepOptions{Pause: time.Nanosecond, Progress: func(txidem.SweepProgress) { steps++ }}
	result, err := w.Guard.ForgetBetween(t.Context(), time.Now().Add(-25*time.Hour), time.Now().Add(-23*time.Hour), o)
	require.NoError(t, err)
	require.EqualValues(t, 5, result.Deleted)
	require.Positive(t, steps)
	require.Equal(t, 7, w.Count(`SELECT count(*) FROM txidem_messages`))
	_, err = w.Guard.ForgetBetween(t.Context(), time.Now(), time.Now().Add(-time.Hour), o)
	require.ErrorIs(t, err, txidem.ErrMisuse)
}

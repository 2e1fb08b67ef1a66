package retention

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// leavingBabelQueue makes a world whose table of theirs is replaced, a Guard that knows both, and one for the time after
// that.
func leavingBabelQueue(t *testing.T) (w *fixture.World, both, last *txidem.Guard) {
	t.Helper()
	w, _ = newBabelQueue(t, fixture.Conns(10))
	over := txidem.Config{Consumer: fixture.Consumer, Retention: fixture.Retention}
	moving := over
	moving.Former = "babelqueue_idempotency"
	return w, fixture.NewGuard(t, w.Pool, &moving), fixture.NewGuard(t, w.Pool, &over)
}

// record makes a record of ours, and one of theirs that ends after a time: by their age, where it is not zero.
func record(w *fixture.World, id string, ours, theirs, left time.Duration) {
	w.T.Helper()
	if ours > 0 {
		w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now() - $3::interval)`, id, fixture.Consumer, ours)
	}
	if theirs > 0 {
		w.Exec(`INSERT INTO babelqueue_idempotency VALUES ($1::text, now() - $2::interval, now() + $3::interval)`, id, theirs, left)
	}
}

// Each of the two tables can have a record that has expired, with a time of its own, or have lost it to a sweep: the message
// runs once more, through every door.
func TestExpiredInTwoTables(t *testing.T) {
	t.Parallel()
	w, both, _ := leavingBabelQueue(t)
	const long, longer = 2 * fixture.Retention, 3 * fixture.Retention
	for state, age := range map[string][2]time.Duration{
		"ours": {long, 0}, "theirs": {0, long}, "ours is older": {longer, long}, "theirs is older": {long, longer},
	} {
		for name, deliver := range fixture.EntryPoints {
			id := name + ": " + state
			record(w, id, age[0], age[1], -time.Minute)
			for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
				outcome, err := deliver(t.Context(), both, w.Pool, id)
				require.NoError(t, err, id)
				require.Equal(t, want, outcome, id)
			}
		}
	}
}

// A program that has their table only has processed a message again, when both records had expired.
func TestProcessedAgainInFormer(t *testing.T) {
	t.Parallel()
	w, both, last := leavingBabelQueue(t)
	record(w, "m", 2*fixture.Retention, time.Minute, time.Hour)
	seen, err := both.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)
	_, err = both.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	seen, err = last.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen, "the record that had expired was in the way of the copy")
}

// A record of theirs that outlives the Retention keeps its end, to the minute.
func TestMoveKeepsTheEndOfRecords(t *testing.T) {
	t.Parallel()
	w, both, last := leavingBabelQueue(t)
	record(w, "m", 0, 2*fixture.Retention, 2*time.Minute)
	_, err := both.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	seen, err := last.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)
	w.Age(3 * time.Minute)
	seen, err = last.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.False(t, seen)
}

// Replay finds the record in either table, and in both with two times.
func TestReplayDuringMove(t *testing.T) {
	t.Parallel()
	w, both, last := leavingBabelQueue(t)
	replay := func(g *txidem.Guard, id string) {
		outcome, err := g.Replay(t.Context(), id, w.OK)
		require.NoError(t, err)
		require.Equal(t, txidem.Processed, outcome)
	}
	record(w, "m", 0, 2*fixture.Retention, time.Hour)
	w.Exec(`INSERT INTO babelqueue_idempotency VALUES ('for ever', now(), NULL)`)
	_, err := both.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	replay(both, "m")
	replay(last, "for ever")
	record(w, "theirs", 0, time.Minute, time.Hour)
	replay(both, "theirs")

	partitioned := newTable(w)
	id := uuidV7(time.Now(), 1)
	w.RequireOutcome(txidem.Processed, id, w.OK)
	replay(fixture.NewGuard(t, w.Pool, &partitioned), id)
}

func TestCheckFindsNoFormer(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	g := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Former: "babelqueue_idempotency"})
	require.ErrorContains(t, g.Check(t.Context()), "does not exist, so every claim fails: correct or remove Config.Former")
}

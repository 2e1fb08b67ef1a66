package retention

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// uuidV7 makes an id that has a time in it.
func uuidV7(at time.Time, n int) string {
	ms := at.UnixMilli()
	return fmt.Sprintf("%08x-%04x-7000-8000-%012x", ms>>16, ms&0xffff, n)
}

// newTable makes the table in partitions beside the plain one, and a configuration for the time of the move.
func newTable(w *fixture.World) txidem.Config {
	w.T.Helper()
	cfg := &migrations.Config{Table: "partitions", PartitionBy: migrations.Day}
	_, err := migrations.Apply(w.T.Context(), w.Pool, cfg)
	require.NoError(w.T, err)
	_, err = migrations.Maintain(w.T.Context(), w.Pool, cfg, migrations.MaintainOptions{})
	require.NoError(w.T, err)
	return txidem.Config{
		Consumer: fixture.Consumer, Table: "partitions", Layout: txidem.LayoutPartitioned, Former: "txidem_messages",
		MessageTime: txidem.TimeOfUUIDv7, Retention: 10 * 24 * time.Hour,
	}
}

// While a table is replaced, programs that do not know of it, programs that do, and at last those for which it is over, are
// duplicates to each other, through every door, in every exec mode.
func TestMoveToPartitions(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode, fixture.Conns(10))
		moving := newTable(w)
		over := moving
		over.Former = ""
		old, both, last := w.Guard, fixture.NewGuard(t, w.Pool, &moving), fixture.NewGuard(t, w.Pool, &over)
		var ids []string
		once := func(guards ...*txidem.Guard) {
			for name, deliver := range fixture.EntryPoints {
				id := uuidV7(time.Now(), len(ids))
				ids = append(ids, id)
				counts := fixture.DeliverConcurrently(t, 9, func(i int) (txidem.Outcome, error) {
					return deliver(t.Context(), guards[i%len(guards)], w.Pool, id)
				})
				require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 8}, counts, name)
			}
		}
		once(old)
		once(old, both)
		once(both)
		result, err := both.Move(t.Context(), txidem.MoveOptions{})
		require.NoError(t, err)
		require.Zero(t, result.Left)
		require.GreaterOrEqual(t, result.Copied, int64(len(fixture.EntryPoints)),
			"at least those that only the old program has delivered")
		once(both, last)
		for _, r := range last.ProcessBatch(t.Context(), ids, fixture.InsertRows) {
			require.NoError(t, r.Err)
			require.Equal(t, txidem.Duplicate, r.Outcome)
		}
		require.Equal(t, len(ids), w.Count(`SELECT count(*) FROM biz`))
		w.DB.Invariant(t)
	})
}

// A move goes on where it was stopped, passes over what has expired, and counts what has no time or no partition.
func TestMoveInParts(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	moving := newTable(w)
	g := fixture.NewGuard(t, w.Pool, &moving)
	now := time.Now()
	const n = 20_000
	ids := make([]string, n)
	for i := range ids {
		ids[i] = uuidV7(now, i)
	}
	insert := `INSERT INTO txidem_messages SELECT unnest($1::text[]), $2::text, now() - $3::interval`
	w.Exec(insert, ids, fixture.Consumer, time.Hour)
	w.Exec(insert, []string{"no time", uuidV7(now.AddDate(-1, 0, 0), 0)}, fixture.Consumer, time.Hour)
	w.Exec(insert, []string{uuidV7(now, n)}, fixture.Consumer, 11*24*time.Hour)
	w.Exec(insert, ids[:1], "email", time.Hour)
	w.Exec(`INSERT INTO txidem_messages VALUES ('held', $1::text, NULL)`, fixture.Consumer)

	var copied, left, parts int64
	o := txidem.MoveOptions{MaxTime: time.Nanosecond}
	for done := false; !done; parts++ {
		result, err := g.Move(t.Context(), o)
		require.NoError(t, err)
		copied, left, o.From, done = copied+result.Copied, left+result.Left, result.Next, result.Next == 0
	}
	require.Greater(t, parts, int64(2))
	require.Equal(t, []int64{n, 3}, []int64{copied, left}, "without a time, without a partition, and held")
	result, err := g.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	require.Equal(t, txidem.MoveResult{Left: 3}, result, "what is there is not copied again")

	require.NoError(t, g.Forget(t.Context(), ids[7]))
	seen, err := g.Seen(t.Context(), ids[7])
	require.NoError(t, err)
	require.False(t, seen, "it is forgotten in both tables")
	require.Zero(t, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id = $1::text AND consumer = $2::text`,
		ids[7], fixture.Consumer))
}

// While a table is replaced, a message can be replayed wherever its record is.
func TestReplayDuringAMove(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	moving := newTable(w)
	both := fixture.NewGuard(t, w.Pool, &moving)
	for n, first := range []*txidem.Guard{w.Guard, both} {
		id := uuidV7(time.Now(), n)
		_, err := first.Process(t.Context(), id, w.OK)
		require.NoError(t, err)
		for range 2 {
			outcome, err := both.Replay(t.Context(), id, w.OK)
			require.NoError(t, err)
			require.Equal(t, txidem.Processed, outcome)
		}
		w.RequireOutcome(txidem.Duplicate, id, w.OK)
	}
	w.RequireCalls(6)
}

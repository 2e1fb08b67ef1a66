package retention

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// Every door, and the seen-set, keeps its records in partitions, in every exec mode.
func TestDoorsToPartitions(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now()), fixture.Expiring, mode, fixture.Conns(10))
		for name, deliver := range fixture.EntryPoints {
			counts := fixture.DeliverConcurrently(t, 10, func(int) (txidem.Outcome, error) {
				return deliver(t.Context(), w.Guard, w.Pool, name)
			})
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 9}, counts, name)
		}
		w.RequireEffects(len(fixture.EntryPoints))
	})
}

// The seen-set, and a sweep, in partitions.
func TestSeenSetInPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now()),
		fixture.Expiring, fixture.InFlightWait(100*time.Millisecond))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.RequireSeenSet(w.Guard)
	w.Age(2 * fixture.Retention)
	w.RequireOutcome(txidem.Processed, "p", w.OK)
	requireSweep(w, 2, fixture.QuickSweep)
	w.RequireSeen(true, "p")
}

// An old message whose record has expired is processed again where that is asked for, and keeps its place in the key.
func TestExpiredRecordsInPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now().Add(-2*fixture.Retention)),
		fixture.Expiring, runTooOld)
	for range 2 {
		for name, deliver := range fixture.EntryPoints {
			for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
				outcome, err := deliver(t.Context(), w.Guard, w.Pool, name)
				require.NoError(t, err, name)
				require.Equal(t, want, outcome, name)
			}
		}
		w.Age(2 * fixture.Retention)
	}
	require.Equal(t, len(fixture.EntryPoints), w.Count(`SELECT count(*) FROM txidem_messages`))
	require.Equal(t, 2*len(fixture.EntryPoints), w.Count(`SELECT count(*) FROM biz`))
}

// A message without a time cannot be found again in partitions. One whose partition is missing waits for it, unless it is of
// the past, of which there will be none.
func TestMessageWithoutAPlaceInPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Time{}))
	for name, deliver := range fixture.EntryPoints {
		_, err := deliver(t.Context(), w.Guard, w.Pool, name)
		require.ErrorIs(t, err, txidem.ErrNoMessageTime, name)
		require.False(t, txidem.Retryable(err))
	}
	w.Exec(`DO $$ DECLARE part regclass; BEGIN
		FOR part IN SELECT inhrelid::regclass FROM pg_inherits WHERE inhparent = 'txidem_messages'::regclass LOOP
			EXECUTE format('DROP TABLE %s', part);
		END LOOP; END $$`)
	for ago, action := range map[time.Duration]txidem.Action{0: txidem.Redeliver, 365 * 24 * time.Hour: txidem.Park} {
		g := fixture.NewGuard(t, w.Pool, &txidem.Config{
			Consumer: fixture.Consumer, Layout: txidem.LayoutPartitioned,
			MessageTime: func(string) (time.Time, bool) { return time.Now().Add(-ago), true },
		})
		for name, deliver := range fixture.EntryPoints {
			_, err := deliver(t.Context(), g, w.Pool, name)
			require.ErrorIs(t, err, txidem.ErrNoPartition, name)
			require.Equal(t, action, txidem.Settle(err, 1).Action, "%s, a message of %s ago", name, ago)
		}
	}
	w.RequireEffects(0)
}

// One message without a partition does not keep the others of its batch from being processed.
func TestBatchWithAMessageWithoutAPartition(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Time{}))
	now := time.Now()
	results := txidem.WrapBatch(w.Guard, stamped.ID, insertStamped, txidem.TimeOf(stamped.Made))(t.Context(), []stamped{
		{"a", now}, {"b", now.AddDate(-1, 0, 0)}, {"c", now}, {"d", time.Time{}},
	})
	require.ErrorIs(t, results[1].Err, txidem.ErrNoPartition)
	require.ErrorIs(t, results[3].Err, txidem.ErrNoMessageTime)
	require.NoError(t, results[0].Err)
	require.NoError(t, results[2].Err)
	w.RequireEffects(2)
}

// The same instant finds the same record, however its producer writes it: PostgreSQL keeps microseconds.
func TestInstantInTheKey(t *testing.T) {
	t.Parallel()
	at := time.Now().Truncate(time.Microsecond)
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Time{}))
	tokyo := time.FixedZone("Tokyo", 9*60*60)
	for i, same := range []time.Time{at, at.Add(999 * time.Nanosecond), at.In(tokyo)} {
		for _, mode := range fixture.WarmModes {
			outcome, err := fixture.NewGuard(t, w.DB.Pool(t, fixture.ExecMode(mode)), &txidem.Config{
				Consumer: fixture.Consumer, Layout: txidem.LayoutPartitioned,
			}).
				Process(t.Context(), "m", func(ctx context.Context, tx pgx.Tx) error { return fixture.InsertRow(ctx, tx) },
					txidem.WithMessageTime(same))
			require.NoError(t, err)
			if i > 0 {
				require.Equal(t, txidem.Duplicate, outcome)
			}
		}
	}
	w.RequireEffects(1)
}

// Check knows the layout, tells one from the other, and sees when partitions run out.
func TestCheckOfPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now()))
	require.NoError(t, w.Guard.Check(t.Context()))
	plain := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer})
	fixture.RequireFound(t, plain.Check(t.Context()), []string{"set Config.Layout to LayoutPartitioned"})
	w.Exec(`DROP TABLE txidem_messages`)
	w.Exec(`CREATE TABLE txidem_messages (message_id text COLLATE "C", consumer text COLLATE "C", message_time timestamptz,
		processed_at timestamptz, PRIMARY KEY (message_id, consumer, message_time)) PARTITION BY RANGE (message_time)`)
	fixture.RequireFound(t, w.Guard.Check(t.Context()), []string{"end in less than two days (upper bound: none)"})
}

// A delivery locks the partitions of its own messages and no others, so that an old one can go while its handler is at work.
// The server tries a plan for any parameters once for each prepared statement, and locks all of them for that.
func TestDeliveryLocksItsPartitionsOnly(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := &migrations.Config{Table: "days", PartitionBy: migrations.Day}
	_, err := migrations.Apply(t.Context(), w.Pool, cfg)
	require.NoError(t, err)
	_, err = migrations.Maintain(t.Context(), w.Pool, cfg, migrations.MaintainOptions{})
	require.NoError(t, err)
	now := time.Now()
	w.Pool = w.DB.Pool(t, fixture.Conns(1))
	w.Guard = fixture.NewGuard(t, w.Pool, &txidem.Config{
		Consumer: fixture.Consumer, Table: "days", Layout: txidem.LayoutPartitioned, Retention: 24 * time.Hour, RunTooOld: true,
	})
	locked := func(ctx context.Context, tx pgx.Tx) int {
		var n int
		require.NoError(t, tx.QueryRow(ctx, `SELECT count(DISTINCT c.oid) FROM pg_locks AS l JOIN pg_class AS c ON c.oid = l.relation
			WHERE l.pid = pg_backend_pid() AND c.relname LIKE 'days_p%' AND c.relkind = 'r'`).Scan(&n))
		return n
	}
	tried := 0
	deliver := txidem.WrapBatch(w.Guard, stamped.ID, func(ctx context.Context, tx pgx.Tx, fresh []stamped) error {
		if n := locked(ctx, tx); n > 2 {
			tried++
		}
		return insertStamped(ctx, tx, fresh)
	}, txidem.TimeOf(stamped.Made))
	yesterday := now.AddDate(0, 0, -2)
	for round := range 20 {
		for _, r := range deliver(t.Context(), []stamped{{"a", now}, {"b", yesterday}, {fixture.UUID(), now}}) {
			require.NoError(t, r.Err, round)
		}
		w.Exec(`UPDATE days SET processed_at = processed_at - interval '2 days' WHERE message_id = 'b'`)
	}
	require.LessOrEqual(t, tried, 4, "deliveries that locked partitions of other messages")
}

// A time that is truncated to Go's zero time is still part of the key.
func TestTimeJustAfterZero(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now()), fixture.Expiring)
	ancient := time.Time{}.Add(time.Nanosecond)
	_, err := w.Guard.Process(t.Context(), "ancient", w.OK, txidem.WithMessageTime(ancient))
	require.Equal(t, txidem.Park, txidem.Settle(err, 1).Action, err)

	results := w.Guard.ProcessBatch(t.Context(), []string{"valid", "ancient"},
		func(context.Context, pgx.Tx, []int) error { return nil }, txidem.WithMessageTimes([]time.Time{time.Now(), ancient}))
	require.Equal(t, txidem.Processed, results[0].Outcome)
	require.Equal(t, txidem.Park, txidem.Settle(results[1].Err, 1).Action, results[1].Err)
}

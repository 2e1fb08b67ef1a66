package integration

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// The step to version 3 comes while messages are delivered and one handler is long. It asks for its lock again and again,
// and whoever waits behind it gets through meanwhile; when the long handler ends, so does the step. The service has no right
// but to read and write the rows, and uses everything afterwards.
func TestMigrationUnderLoad(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.downTo(2, nil)
	owner := w.pool
	w.pool = w.db.Pool(t, conns(8), w.role("service",
		`GRANT SELECT, INSERT, UPDATE, DELETE ON txidem_messages TO {role}`, `GRANT SELECT, INSERT ON biz TO {role}`))
	w.guard = newGuard(t, w.pool, &txidem.Config{Consumer: consumer, Retention: retention})
	file := w.count(`SELECT pg_relation_filenode('txidem_messages')::bigint`)

	long := w.hold(w.guard, "long")
	load := w.deliverAlong(4)
	migrated := make(chan error, 1)
	go func() {
		report, err := migrations.Apply(context.WithoutCancel(t.Context()), owner, &migrations.Config{LockTimeout: time.Hour})
		if err == nil && report.To != 3 {
			err = fmt.Errorf("not migrated: %v", report)
		}
		migrated <- err
	}()
	longest := w.watchMigration(3)
	t.Logf("a delivery waited for %v behind the migration at most", longest)
	require.Less(t, longest, 2*time.Second, "half a second, and what a busy machine adds")
	require.Empty(t, migrated, "the long handler is still at work")

	long.end(nil)
	require.NoError(t, long.err)
	require.NoError(t, await.Receive(t, "the end of the migration, which has to get through between the deliveries", migrated))
	delivered, err := load.stop()
	require.NoError(t, err)
	require.Equal(t, delivered+1, w.count(`SELECT count(*) FROM biz`), "effects")
	require.Equal(t, delivered+1, w.count(`SELECT count(*) FROM txidem_messages`), "records")

	require.Equal(t, file, w.count(`SELECT pg_relation_filenode('txidem_messages')::bigint`), "the table was not written anew")
	require.Equal(t, 4, w.count(`SELECT count(*) FROM pg_attribute WHERE attrelid = 'txidem_messages'::regclass
		AND attname IN ('lease_until', 'lease_token', 'fingerprint', 'result') AND NOT attnotnull AND NOT atthasdef`), "nullable")
	_, err = w.pool.Exec(t.Context(), `ALTER TABLE txidem_messages ADD COLUMN more int`)
	requireState(t, "42501", err) // so the role really has no other rights
	_, err = w.guard.ForgetBetween(t.Context(), time.Now().Add(-retention), time.Now().Add(retention), quick)
	require.NoError(t, err)
	w.useNewWays()
	w.useOldWays()
	w.db.Invariant(t)
}

// behindMigration is one look at the queue for the lock of the table: since when the migration asks for it, and for how many
// milliseconds a delivery has waited behind that. Without both there is no row.
const behindMigration = `SELECT step.waitstart::text,
  (extract(epoch FROM max(clock_timestamp() - delivery.waitstart)) * 1000)::float8
FROM pg_locks AS step JOIN pg_locks AS delivery USING (database, relation)
WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND relation = 'txidem_messages'::regclass
  AND step.mode = 'AccessExclusiveLock' AND NOT step.granted AND step.waitstart IS NOT NULL
  AND delivery.mode = 'RowExclusiveLock' AND NOT delivery.granted AND delivery.waitstart IS NOT NULL
GROUP BY step.waitstart`

// watchMigration returns when deliveries have waited behind so many requests of the migration, and says how long the longest
// of these waits was.
func (w *world) watchMigration(requests int) (longest time.Duration) {
	w.t.Helper()
	side, err := pgx.Connect(w.t.Context(), w.db.DSN())
	require.NoError(w.t, err)
	defer side.Close(context.WithoutCancel(w.t.Context()))
	seen := map[string]bool{}
	await.Until(w.t, "a migration that gives way", func() bool {
		var since string
		var ms float64
		err := side.QueryRow(w.t.Context(), behindMigration).Scan(&since, &ms)
		if errors.Is(err, pgx.ErrNoRows) {
			return len(seen) >= requests
		}
		require.NoError(w.t, err)
		seen[since] = true
		longest = max(longest, time.Duration(ms*float64(time.Millisecond)))
		return false
	})
	return longest
}

// load is deliveries that go on until stop: each message twice, the second time as a duplicate.
type load struct {
	ended   atomic.Bool
	workers sync.WaitGroup
	errs    []error
	counts  []int
}

// deliverAlong starts so many workers.
func (w *world) deliverAlong(workers int) *load {
	l := &load{errs: make([]error, workers), counts: make([]int, workers)}
	for i := range workers {
		l.workers.Go(func() {
			for !l.ended.Load() && l.errs[i] == nil {
				l.errs[i] = w.deliverTwice(fmt.Sprintf("worker %d, message %d", i, l.counts[i]))
				l.counts[i]++
			}
		})
	}
	w.t.Cleanup(func() { _, _ = l.stop() }) // when the test has failed before
	return l
}

func (w *world) deliverTwice(id string) error {
	for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
		outcome, err := w.guard.Process(w.t.Context(), id, w.ok)
		if err != nil {
			return err
		}
		if outcome != want {
			return fmt.Errorf("%s is %v and should be %v", id, outcome, want)
		}
	}
	return nil
}

// stop ends the deliveries. It returns how many messages there were, and the first error.
func (l *load) stop() (messages int, err error) {
	l.ended.Store(true)
	l.workers.Wait()
	for _, n := range l.counts {
		messages += n
	}
	return messages, errors.Join(l.errs...)
}

package schema

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// The step to version 3 comes while messages are delivered and one handler is long. It asks for its lock again and again,
// and whoever waits behind it gets through meanwhile; when the long handler ends, so does the step. The service has no right
// but to read and write the rows, and uses everything afterwards.
func TestMigrationUnderLoad(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	downTo(w, 2, nil)
	var sent fixture.Statements
	owner := w.DB.Pool(t, sent.Install)
	w.Pool = w.DB.Pool(t, fixture.Conns(8), w.Role("service",
		`GRANT SELECT, INSERT, UPDATE, DELETE ON txidem_messages TO {role}`, `GRANT SELECT, INSERT ON biz TO {role}`))
	w.Guard = fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Retention: fixture.Retention})
	file := w.Count(`SELECT pg_relation_filenode('txidem_messages')::bigint`)

	long := w.Hold(w.Guard, "long")
	load := deliverAlong(w, 4)
	migrated, newest := make(chan error, 1), newestVersion(t)
	go func() {
		report, err := migrations.Apply(context.WithoutCancel(t.Context()), owner, &migrations.Config{LockTimeout: time.Hour})
		if err == nil && report.To != newest {
			err = fmt.Errorf("not migrated: %v", report)
		}
		migrated <- err
	}()
	watchMigration(w, 3)
	steps := slices.DeleteFunc(sent.List(), func(sql string) bool { return !strings.Contains(sql, "ALTER TABLE") })
	require.GreaterOrEqual(t, len(steps), 3)
	for _, step := range steps {
		require.Regexp(t, `^SET LOCAL lock_timeout = '500ms';`, step, "the longest that a delivery waits behind it")
	}
	require.Empty(t, migrated, "the long handler is still at work")

	long.End(nil)
	require.NoError(t, long.Err)
	require.NoError(t, await.Receive(t, "the end of the migration, which has to get through between the deliveries", migrated))
	delivered, err := load.stop()
	require.NoError(t, err)
	require.Equal(t, delivered+1, w.Count(`SELECT count(*) FROM biz`), "effects")
	require.Equal(t, delivered+1, w.Count(`SELECT count(*) FROM txidem_messages`), "records")

	require.Equal(t, file, w.Count(`SELECT pg_relation_filenode('txidem_messages')::bigint`), "the table was not written anew")
	require.Equal(t, 4, w.Count(`SELECT count(*) FROM pg_attribute WHERE attrelid = 'txidem_messages'::regclass
		AND attname IN ('lease_until', 'lease_token', 'fingerprint', 'result') AND NOT attnotnull AND NOT atthasdef`), "nullable")
	_, err = w.Pool.Exec(t.Context(), `ALTER TABLE txidem_messages ADD COLUMN more int`)
	fixture.RequireState(t, "42501", err) // so the role really has no other rights
	_, err = w.Guard.ForgetBetween(t.Context(), time.Now().Add(-fixture.Retention), time.Now().Add(fixture.Retention), fixture.QuickSweep)
	require.NoError(t, err)
	useNewWays(w)
	useOldWays(w)
	w.DB.Invariant(t)
}

// behindMigration returns when the migration requested the table lock, if a delivery is waiting behind that request.
const behindMigration = `SELECT step.waitstart::text
FROM pg_locks AS step JOIN pg_locks AS delivery USING (database, relation)
WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND relation = 'txidem_messages'::regclass
  AND step.mode = 'AccessExclusiveLock' AND NOT step.granted AND step.waitstart IS NOT NULL
  AND delivery.mode = 'RowExclusiveLock' AND NOT delivery.granted AND delivery.waitstart IS NOT NULL
GROUP BY step.waitstart`

// watchMigration returns when deliveries have waited behind so many requests of the migration.
func watchMigration(w *fixture.World, requests int) {
	w.T.Helper()
	side, err := pgx.Connect(w.T.Context(), w.DB.DSN())
	require.NoError(w.T, err)
	defer side.Close(context.WithoutCancel(w.T.Context()))
	seen := map[string]bool{}
	await.Until(w.T, "a migration that gives way", func() bool {
		var since string
		err := side.QueryRow(w.T.Context(), behindMigration).Scan(&since)
		if errors.Is(err, pgx.ErrNoRows) {
			return len(seen) >= requests
		}
		require.NoError(w.T, err)
		seen[since] = true
		return false
	})
}

// load is deliveries that go on until stop: each message twice, the second time as a duplicate.
type load struct {
	ended   atomic.Bool
	workers sync.WaitGroup
	errs    []error
	counts  []int
}

// deliverAlong starts so many workers.
func deliverAlong(w *fixture.World, workers int) *load {
	l := &load{errs: make([]error, workers), counts: make([]int, workers)}
	for i := range workers {
		l.workers.Go(func() {
			for !l.ended.Load() && l.errs[i] == nil {
				l.errs[i] = deliverTwice(w, fmt.Sprintf("worker %d, message %d", i, l.counts[i]))
				l.counts[i]++
			}
		})
	}
	w.T.Cleanup(func() { _, _ = l.stop() }) // when the test has failed before
	return l
}

func deliverTwice(w *fixture.World, id string) error {
	for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
		outcome, err := w.Guard.Process(w.T.Context(), id, w.OK)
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

package cli

import (
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// TestPlainYear does what txidem --help says of a table without partitions.
func TestPlainYear(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	cli := on(db)
	cli.env = append(cli.env, "TXIDEM_RETENTION=ledger=365d,email=365d")
	cli.ok(t, "migrate", "up")
	l := &ledger{db: db, pool: db.Pool(t)}
	var err error
	l.guard, err = txidem.New(l.pool, &txidem.Config{Consumer: "ledger", Retention: 365 * day})
	require.NoError(t, err)
	require.NoError(t, l.guard.Check(t.Context()))
	l.processed(t, 366*day, "a", "b")
	l.processed(t, 364*day, "c")

	times := regexp.MustCompile(`\d{4}-\S+Z`)
	assert.JSONEq(t, `{"dry_run": true, "consumers": [
		{"consumer": "email", "removed": 0, "busy": false, "cutoff": "TIME", "no_records": true},
		{"consumer": "ledger", "removed": 2, "busy": false, "cutoff": "TIME"}]}`,
		times.ReplaceAllString(cli.run(t, "sweep", "--dry-run", "--json").out, "TIME"))
	assert.Equal(t, []string{"a", "b", "c"}, l.records(t))
	r := cli.run(t, "sweep")
	assert.Zero(t, r.code)
	assert.Equal(t, "email: 0 records removed\n  cutoff: TIME\nledger: 2 records removed\n  cutoff: TIME\n",
		times.ReplaceAllString(r.out, "TIME"))
	assert.Contains(t, r.errOut, "no records for email: check the spelling")
	assert.Equal(t, []string{"c"}, l.records(t))
}

// TestPartitionedYear does what txidem --help says of a table in partitions.
func TestPartitionedYear(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	// The clock is frozen so that all runs of maintain agree on the partitions, even across a week boundary.
	cli := withClock(t, db, "now", `timestamptz '`+time.Now().Format(time.RFC3339)+`'`)
	cli.env = append(cli.env, "TXIDEM_RETENTION=ledger=365d,email=365d", "TXIDEM_PARTITION_BY=week")
	cli.ok(t, "migrate", "up")
	empty := dump(t, db)
	would := cli.object(t, 0, "maintain", "--dry-run")
	assert.Equal(t, empty, dump(t, db))
	did := cli.object(t, 0, "maintain")
	assert.Equal(t, would["created"], did["created"])
	assert.Greater(t, len(did["created"].([]any)), 52)
	assert.Equal(t, "nothing to do\n", cli.ok(t, "maintain"))

	guard, err := txidem.New(db.Pool(t), &txidem.Config{
		Consumer: "ledger", Retention: 365 * day, Layout: txidem.LayoutPartitioned, MessageTime: txidem.TimeOfUUIDv7,
	})
	require.NoError(t, err)
	require.NoError(t, guard.Check(t.Context()))

	// With a shorter retention there are old partitions.
	full := dump(t, db)
	shorter := []string{"maintain", "--retention", "ledger=30d"}
	would = cli.object(t, 0, append(shorter, "--dry-run")...)
	assert.Equal(t, full, dump(t, db))
	did = cli.object(t, 0, shorter...)
	assert.Equal(t, would["dropped"], did["dropped"])
	assert.Greater(t, len(did["dropped"].([]any)), 40)
}

// TestSweepLeavesItToAnother meets the sweep of a service in the pause between two steps.
func TestSweepLeavesItToAnother(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	_, err := l.pool.Exec(t.Context(), `INSERT INTO txidem_messages (message_id, consumer, processed_at)
		SELECT n::text, 'ledger', now() - interval '40 days' FROM generate_series(1, 5000) AS n`) // more than one step
	require.NoError(t, err)
	guard, err := txidem.New(l.pool, &txidem.Config{Consumer: "ledger", Retention: 30 * day})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := guard.Sweep(ctx, txidem.SweepOptions{Pause: time.Hour})
		ended <- err
	}()
	await.Until(t, "a sweep that pauses", func() bool {
		var pausing bool
		err := l.pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_locks AS l JOIN pg_stat_activity AS a USING (pid)
			WHERE l.locktype = 'advisory' AND a.datname = current_database() AND a.state = 'idle in transaction')
			AND (SELECT count(*) < 5000 FROM txidem_messages)`).Scan(&pausing)
		return err == nil && pausing
	})

	answer := on(l.db).object(t, 6, "sweep", "--retention", "ledger=30d")
	assert.Equal(t, true, answer["consumers"].([]any)[0].(map[string]any)["busy"])
	cancel()
	require.ErrorIs(t, <-ended, context.Canceled)
	on(l.db).ok(t, "sweep", "--retention", "ledger=30d")
	assert.Empty(t, l.records(t))
}

package schema

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// A partition goes when the longest retention of all consumers has passed, and stays for a consumer that nobody has named.
func TestPartitionsExpire(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	p.maintain(30 * day)
	p.requireClaims(25*day, 15*day, 9*day, 0)
	require.NoError(t, p.claim(p.Pool, "m", "forgotten", 20*day))
	before := p.names()

	o := migrations.MaintainOptions{Retention: map[string]time.Duration{fixture.Consumer: 10*day - tolerance, "brief": time.Hour}}
	forEver := migrations.MaintainOptions{Retention: map[string]time.Duration{fixture.Consumer: 10 * day, "archive": 0}}
	for _, o := range []migrations.MaintainOptions{{}, forEver} {
		report, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, o)
		require.NoError(t, err)
		require.Equal(t, migrations.MaintainReport{}, report)
	}
	for round := range 2 {
		report, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, o)
		require.NoError(t, err)
		kept := migrations.KeptPartition{Name: before[10], Reason: `consumer "forgotten" is not in Retention`}
		require.Equal(t, []migrations.KeptPartition{kept}, report.Kept)
		require.Len(t, report.Dropped, 19*(1-round))
	}
	require.Equal(t, append([]string{before[10]}, before[20:]...), p.names())
	require.Equal(t, 3, p.Count(`SELECT count(*) FROM messages`))

	o.Retention["forgotten"] = time.Hour
	report, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, o)
	require.NoError(t, err)
	require.Equal(t, []string{before[10]}, report.Dropped)
	require.Equal(t, len(p.names()), p.tables())
}

// Where nobody else uses the table, partitions go unread.
func TestPartitionsGoUnread(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	p.maintain(30 * day)
	require.NoError(t, p.claim(p.Pool, "m", "forgotten", 20*day))
	before := p.names()
	report, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, migrations.MaintainOptions{
		Retention: map[string]time.Duration{fixture.Consumer: 10 * day}, OnlyThese: true,
	})
	require.NoError(t, err)
	require.Empty(t, report.Kept)
	require.Contains(t, report.Dropped, before[10])
}

// A dry run reports what the next run does, and changes nothing.
func TestPartitionsDryRun(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	run := func(retention time.Duration, dry bool) migrations.MaintainReport {
		report, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, migrations.MaintainOptions{
			Retention: map[string]time.Duration{fixture.Consumer: retention}, DryRun: dry,
		})
		require.NoError(t, err)
		return report
	}
	create := run(50*day, true)
	require.Empty(t, p.names())
	require.Equal(t, create, run(50*day, false))
	require.NoError(t, p.claim(p.Pool, "m", "forgotten", 20*day))

	before := p.names()
	drop := run(10*day, true)
	require.Equal(t, before, p.names())
	require.Len(t, drop.Kept, 1)
	require.Equal(t, drop, run(10*day, false))
	require.Len(t, p.names(), len(before)-len(drop.Dropped))
}

// A held message keeps its partition for a day.
func TestHeldMessageKeepsItsPartition(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	p.maintain(10 * day)
	p.requireClaims(9*day, 8*day, 7*day, 6*day, 5*day, 4*day)
	p.Exec(`UPDATE messages SET processed_at = NULL`)
	report := p.expire(4 * day)
	require.Equal(t, []migrations.KeptPartition{{Name: p.names()[0], Reason: "it contains a leased message"}}, report.Kept)
	require.Len(t, report.Dropped, 5)
}

// A handler stays in its transaction, between two statements. New partitions come and old ones go all the same, others claim
// without waiting for anything, and so does the handler.
func TestPartitionsComeAndGoBehindAnOpenHandler(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day, fixture.Conns(6))
	p.maintain(10 * day)
	p.requireClaims(9*day, 8*day)
	handler := p.Begin()
	require.NoError(t, p.claim(handler, "held", fixture.Consumer, 0))
	stop := p.claimAllAlong()
	o := keeping(5*day - tolerance)
	o.Ahead = 20 * day
	report, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, o)
	require.NoError(t, err)
	require.Len(t, report.Created, 6)
	require.Len(t, report.Dropped, 5)
	require.Equal(t, len(p.names()), p.tables())
	require.Positive(t, stop())
	require.NoError(t, p.claim(handler, "also", fixture.Consumer, 0))
	require.ErrorContains(t, p.claim(p.Pool, "old", fixture.Consumer, 9*day), "no partition")
	require.NoError(t, handler.Commit(t.Context()))
	require.Equal(t, 2, p.Count(`SELECT count(*) FROM messages WHERE message_id IN ('held', 'also')`))
	p.DB.Invariant(t)
}

// claimAllAlong claims messages, and looks at them, in sessions that do not wait for any lock, until the returned func is
// called; that returns how many it were.
func (p partitions) claimAllAlong() func() int {
	pool := p.DB.Pool(p.T, fixture.Conns(1), func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["lock_timeout"] = "1ms" })
	ctx, cancel := context.WithCancel(p.T.Context())
	done := make(chan error, 1)
	claimed := 0
	go func() {
		for ctx.Err() == nil {
			err := p.claim(pool, fixture.UUID(), fixture.Consumer, time.Duration(claimed%5)*day)
			if err == nil {
				_, err = pool.Exec(p.T.Context(), `SELECT FROM messages WHERE message_id = 'm' AND consumer = 'c'`) // every partition
			}
			if err != nil {
				done <- err
				return
			}
			claimed++
		}
		done <- nil
	}()
	return func() int {
		cancel()
		require.NoError(p.T, <-done, "a delivery had to wait")
		return claimed
	}
}

// A handler that keeps its snapshot may still read an old partition. It stays until the handler has ended, and so do those
// behind it; nobody waits meanwhile.
func TestPartitionsExpireBehindAnOldSnapshot(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day, fixture.Conns(6))
	p.maintain(10 * day)
	handler, err := p.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	require.NoError(t, err)
	require.NoError(t, p.claim(handler, "held", fixture.Consumer, 0))
	names := p.names()
	for range 2 {
		stop := p.claimAllAlong()
		report := p.expire(7 * day)
		require.Positive(t, stop())
		require.Empty(t, report.Dropped)
		var kept []string
		for _, k := range report.Kept {
			require.Equal(t, "blocked by another transaction, will be retried on the next run", k.Reason)
			kept = append(kept, k.Name)
		}
		require.Equal(t, names[:3], kept)
	}
	require.NoError(t, p.claim(handler, "also", fixture.Consumer, 0))
	require.NoError(t, handler.Commit(t.Context()))
	require.Equal(t, names[:3], p.expire(7*day).Dropped)
	require.Equal(t, len(p.names()), p.tables())
}

// A run was killed between two steps: the next one goes on. What somebody else has detached stays theirs.
func TestMaintainGoesOnWhereOneWasKilled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		steps   []string
		dropped int
	}{
		"marked":             {[]string{mark}, 5},
		"detached":           {[]string{mark, `ALTER TABLE messages DETACH PARTITION {p}`}, 5},
		"pending":            {[]string{mark, detachInterrupted}, 5},
		"somebody's archive": {[]string{`ALTER TABLE messages DETACH PARTITION {p}`}, 4},
		"half an archive":    {[]string{detachInterrupted}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPartitions(t, migrations.Day)
			p.maintain(10 * day)
			names := p.names()
			p.takeSteps(names[1], c.steps)
			require.Len(t, p.expire(5*day).Dropped, c.dropped)
			require.Equal(t, names[5:], p.names())
			require.Equal(t, len(names)-c.dropped, p.tables())
			require.Equal(t, migrations.MaintainReport{}, p.expire(5*day))
		})
	}
}

const (
	mark              = `COMMENT ON TABLE {p} IS 'txidem: past its retention, to be dropped'`
	detachInterrupted = `ALTER TABLE messages DETACH PARTITION {p} CONCURRENTLY`
)

// takeSteps runs steps on a partition. The one that is to be interrupted waits for a transaction until it is cancelled.
func (p partitions) takeSteps(partition string, steps []string) {
	p.T.Helper()
	for _, step := range steps {
		step := strings.ReplaceAll(step, "{p}", partition)
		if !strings.Contains(step, "CONCURRENTLY") {
			p.Exec(step)
			continue
		}
		handler := p.Begin()
		require.NoError(p.T, p.claim(handler, "held", fixture.Consumer, 0))
		failed := make(chan error)
		go func() {
			_, err := p.Pool.Exec(context.WithoutCancel(p.T.Context()), step)
			failed <- err
		}()
		p.WaitForLockWaiters(1)
		p.Exec(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`)
		fixture.RequireState(p.T, "57014", <-failed)
		require.NoError(p.T, handler.Commit(p.T.Context()))
		require.Equal(p.T, 1, p.Count(`SELECT count(*) FROM pg_inherits WHERE inhdetachpending`))
	}
}

// Dropping a partition writes next to nothing, where a DELETE writes more than the rows take. A server of its own, since the
// WAL of a server is everybody's.
func TestDroppingWritesNothing(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), testdb.StartLocal(t, nil).DSN())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	startAtNoon(t, pool)
	cfg := &migrations.Config{Table: "messages", PartitionBy: migrations.Day}
	_, err = migrations.Apply(t.Context(), pool, cfg)
	require.NoError(t, err)
	_, err = migrations.Maintain(t.Context(), pool, cfg, keeping(3*day))
	require.NoError(t, err)
	for _, statement := range []string{
		`INSERT INTO messages SELECT n::text, 'ledger', now() - interval '1 day' * (1 + n % 2), now()
			FROM generate_series(1, 50000) AS n`,
		`VACUUM messages`, `CHECKPOINT`,
	} {
		_, err = pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}
	written := func(do func()) int {
		var from, to int
		const position = `SELECT pg_wal_lsn_diff(pg_current_wal_insert_lsn(), '0/0')::bigint`
		require.NoError(t, pool.QueryRow(t.Context(), position).Scan(&from))
		do()
		require.NoError(t, pool.QueryRow(t.Context(), position).Scan(&to))
		return to - from
	}
	drop := written(func() {
		report, err := migrations.Maintain(t.Context(), pool, cfg, keeping(day-tolerance))
		require.NoError(t, err)
		require.Len(t, report.Dropped, 2)
	})
	remove := written(func() {
		_, err := pool.Exec(t.Context(), `DELETE FROM messages`)
		require.NoError(t, err)
	})
	t.Logf("25000 rows: %d WAL bytes to drop them, %d to delete them", drop, remove)
	require.Less(t, drop, 1<<20)
	require.Greater(t, remove, 1<<20)
}

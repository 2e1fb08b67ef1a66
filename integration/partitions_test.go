package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
	"github.com/txidem/txidem-go/migrations"
)

const day = 24 * time.Hour

// partitions is a world with a table "messages" that is partitioned by day, or as cfg says.
type partitions struct {
	*world
	cfg *migrations.Config
}

func newPartitions(t *testing.T, by migrations.Interval, changes ...any) partitions {
	t.Helper()
	passMidnight()
	p := partitions{world: newWorld(t, changes...), cfg: &migrations.Config{Table: "messages", PartitionBy: by}}
	_, err := migrations.Apply(t.Context(), p.pool, p.cfg)
	require.NoError(t, err)
	return p
}

// passMidnight lets midnight pass when it is near: partitions are for days of UTC, and a test in two of them finds others.
func passMidnight() {
	const near = 2 * time.Minute
	if now := time.Now(); !now.Truncate(day).Equal(now.Add(near).Truncate(day)) {
		time.Sleep(near)
	}
}

// maintain runs maintenance for one consumer with that retention.
func (p partitions) maintain(retention time.Duration) migrations.MaintainReport {
	p.t.Helper()
	report, err := migrations.Maintain(p.t.Context(), p.pool, p.cfg, keeping(retention))
	require.NoError(p.t, err)
	return report
}

// tolerance is how much older than the retention a partition is when it goes.
const tolerance = 5 * time.Minute

// expire runs maintenance that drops every partition that ended at least that long ago.
func (p partitions) expire(age time.Duration) migrations.MaintainReport {
	p.t.Helper()
	return p.maintain(age - tolerance)
}

func keeping(retention time.Duration) migrations.MaintainOptions {
	return migrations.MaintainOptions{Retention: map[string]time.Duration{consumer: retention}}
}

const claimPartitioned = `INSERT INTO public.messages (message_id, consumer, message_time, processed_at)
	SELECT $1::text, $2::text, now() - $3::float8 * interval '1 second', now()
	ON CONFLICT (message_id, consumer, message_time) DO NOTHING`

type execer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// claim makes a record for a message of that age.
func (p partitions) claim(db execer, id, consumer string, age time.Duration) error {
	_, err := db.Exec(p.t.Context(), claimPartitioned, id, consumer, age.Seconds())
	return err
}

func (p partitions) requireClaims(ages ...time.Duration) {
	p.t.Helper()
	for _, age := range ages {
		require.NoError(p.t, p.claim(p.pool, uuid(), consumer, age), "%s old", age)
	}
}

// names returns the partitions, the oldest first.
func (p partitions) names() []string {
	p.t.Helper()
	rows, err := p.pool.Query(p.t.Context(), `SELECT c.relname::text
		FROM pg_inherits AS i JOIN pg_class AS c ON c.oid = i.inhrelid
		WHERE i.inhparent = 'public.messages'::regclass ORDER BY c.relname`)
	require.NoError(p.t, err)
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(p.t, err)
	return names
}

// tables counts the tables with the name of a partition, attached or not.
func (p partitions) tables() int {
	p.t.Helper()
	return p.count(`SELECT count(*) FROM pg_class WHERE relkind = 'r' AND relname ~ '^messages_p\d{8}$'`)
}

// oddSession writes times as hardly anybody does, and looks for tables elsewhere.
func oddSession(c *pgxpool.Config) {
	for name, value := range map[string]string{
		"timezone": "Asia/Kolkata", "datestyle": "German, DMY", "search_path": "pg_catalog",
		"default_transaction_isolation": "serializable",
	} {
		c.ConnConfig.RuntimeParams[name] = value
	}
}

// The first run makes partitions for messages of every age that can come, and for a fortnight ahead; the next has nothing to
// do. All of it over a pool of one connection, in every exec mode and whatever way the session writes times.
func TestMaintainMakesPartitions(t *testing.T) {
	t.Parallel()
	intervals := []migrations.Interval{migrations.Day, migrations.Week, migrations.Month}
	for i, mode := range execModes {
		by := intervals[i%len(intervals)]
		t.Run(fmt.Sprintf("%s %s", by, mode), func(t *testing.T) {
			t.Parallel()
			p := newPartitions(t, by, conns(1), execMode(mode), oddSession)
			require.Error(t, p.claim(p.pool, "m", consumer, 0), "no partition yet")
			report := p.maintain(90 * day)
			require.Equal(t, p.names(), report.Created)
			require.Empty(t, report.Dropped)
			require.Empty(t, report.Kept)
			p.requireClaims(90*day-time.Minute, 45*day, day, 0, -5*time.Minute, -14*day)
			require.Equal(t, 1, p.count(`SELECT count(DISTINCT extract(hour FROM edge AT TIME ZONE 'UTC')) FROM (
				SELECT substring(pg_get_expr(relpartbound, oid) FROM 'FROM \(''(.*)''\) TO')::timestamptz AS edge
				FROM pg_class WHERE relispartition AND relkind = 'r') AS edges`), "all begin at the same hour of UTC")

			report = p.maintain(90 * day)
			require.Equal(t, migrations.MaintainReport{}, report)
			p.db.Invariant(t)
		})
	}
}

// A retention that has grown makes nothing of the past: a message whose record has gone must not run again.
func TestMaintainMakesNoPastAgain(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	p.maintain(20 * day)
	require.Len(t, p.expire(3*day).Dropped, 17)
	require.Equal(t, migrations.MaintainReport{}, p.maintain(20*day))
	require.ErrorContains(t, p.claim(p.pool, "m", consumer, 10*day), "no partition")
	p.requireClaims(3*day, 0, -14*day)
}

// Every name that a table can have is one that its partitions can have.
func TestMaintainWithOddNames(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, name := range oddNames {
		w.exec(`CREATE SCHEMA ` + pgx.Identifier{name}.Sanitize())
		cfg := &migrations.Config{Schema: name, Table: name, PartitionBy: migrations.Month}
		_, err := migrations.Apply(t.Context(), w.pool, cfg)
		require.NoError(t, err, name)
		report, err := migrations.Maintain(t.Context(), w.pool, cfg, keeping(90*day))
		require.NoError(t, err, name)
		require.GreaterOrEqual(t, len(report.Created), 4)
		for _, partition := range report.Created {
			require.Equal(t, 1, w.count(`SELECT count(*) FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
				WHERE n.nspname = $1::text AND c.relname = $2::text`, name, partition), "stored verbatim: %s", partition)
		}
		report, err = migrations.Maintain(t.Context(), w.pool, cfg, keeping(time.Hour))
		require.NoError(t, err, name)
		require.GreaterOrEqual(t, len(report.Dropped), 2, name)
	}
}

// Who claims needs rights on the table alone. Maintenance needs to own it, and says so. What it makes belongs to the owner
// of the table, so that any role of that owner can drop it.
func TestRightsOnPartitions(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`CREATE SCHEMA own`)
	cfg := &migrations.Config{Schema: "own", Table: "messages", PartitionBy: migrations.Week}
	_, err := migrations.Apply(t.Context(), w.pool, cfg)
	require.NoError(t, err)

	visitor := w.db.Pool(t, w.role("visitor", `GRANT USAGE ON SCHEMA own TO {role}`,
		`GRANT SELECT, INSERT ON own.messages TO {role}`))
	_, err = migrations.Maintain(t.Context(), visitor, cfg, keeping(20*day))
	requireState(t, "42501", err)
	require.ErrorContains(t, err, `the role needs USAGE and CREATE on schema "own", and must own table "messages" to change it`)

	owner := w.db.Name() + "_owner"
	quoted := pgx.Identifier{owner}.Sanitize()
	w.role("owner", `GRANT USAGE, CREATE ON SCHEMA own TO {role}`, `ALTER TABLE own.messages OWNER TO {role}`)
	for i, retention := range []time.Duration{60 * day, day} {
		member := w.db.Pool(t, w.role(fmt.Sprintf("member%d", i), `GRANT USAGE, CREATE ON SCHEMA own TO {role}`,
			`GRANT `+quoted+` TO {role}`))
		report, err := migrations.Maintain(t.Context(), member, cfg, keeping(retention))
		require.NoError(t, err)
		require.NotEmpty(t, slices.Concat(report.Created, report.Dropped))
	}
	require.Zero(t, w.count(`SELECT count(*) FROM pg_class WHERE relname LIKE 'messages%' AND relkind IN ('r', 'p')
		AND relname <> 'messages_migrations' AND relowner <> $1::text::regrole`, quoted))

	claim := strings.ReplaceAll(claimPartitioned, "public.", "own.")
	_, err = visitor.Exec(t.Context(), claim, "m", consumer, 0.0)
	require.NoError(t, err)
	_, err = visitor.Exec(t.Context(), `SELECT FROM own.messages WHERE message_id = 'm' AND message_time = now()`)
	require.NoError(t, err)
}

// Behind PgBouncer in transaction mode, too.
func TestMaintainThroughPgBouncer(t *testing.T) {
	t.Parallel()
	if !pgbouncer.Installed() {
		t.Skip("no pgbouncer on the PATH: install PgBouncer")
	}
	p := newPartitions(t, migrations.Day)
	bouncer := pgbouncer.Start(t, p.db.DSN())
	p.pool = p.db.Pool(t, func(c *pgxpool.Config) { bouncer.Through(c.ConnConfig) }, execMode(pgx.QueryExecModeExec))
	p.maintain(10 * day)
	p.requireClaims(9*day, 0)
	holder, err := p.pool.Begin(t.Context())
	require.NoError(t, err)
	require.NoError(t, p.claim(holder, "m", consumer, 0))
	require.Len(t, p.expire(3*day).Dropped, 7)
	require.NoError(t, holder.Commit(t.Context()))
	require.Equal(t, len(p.names()), p.tables())
	p.db.Invariant(t)
}

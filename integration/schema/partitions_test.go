package schema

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

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
	"github.com/txidem/txidem-go/migrations"
)

const day = 24 * time.Hour

// partitions is a world with a table "messages" that is partitioned by day, or as cfg says.
type partitions struct {
	*fixture.World
	cfg *migrations.Config
}

func newPartitions(t *testing.T, by migrations.Interval, changes ...any) partitions {
	t.Helper()
	p := partitions{World: fixture.New(t, changes...), cfg: &migrations.Config{Table: "messages", PartitionBy: by}}
	startAtNoon(t, p.Pool)
	_, err := migrations.Apply(t.Context(), p.Pool, p.cfg)
	require.NoError(t, err)
	return p
}

// maintain runs maintenance for one consumer with that retention.
func (p partitions) maintain(retention time.Duration) migrations.MaintainReport {
	p.T.Helper()
	report, err := migrations.Maintain(p.T.Context(), p.Pool, p.cfg, keeping(retention))
	require.NoError(p.T, err)
	return report
}

// tolerance is how much older than the retention a partition is when it goes.
const tolerance = 5 * time.Minute

// expire runs maintenance that drops every partition that ended at least that long ago.
func (p partitions) expire(age time.Duration) migrations.MaintainReport {
	p.T.Helper()
	return p.maintain(age - tolerance)
}

func keeping(retention time.Duration) migrations.MaintainOptions {
	return migrations.MaintainOptions{Retention: map[string]time.Duration{fixture.Consumer: retention}}
}

const claimPartitioned = `INSERT INTO public.messages (message_id, consumer, message_time, processed_at)
	SELECT $1::text, $2::text, now() - $3::float8 * interval '1 second', now()
	ON CONFLICT (message_id, consumer, message_time) DO NOTHING`

type execer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// claim makes a record for a message of that age.
func (p partitions) claim(db execer, id, consumer string, age time.Duration) error {
	_, err := db.Exec(p.T.Context(), claimPartitioned, id, consumer, age.Seconds())
	return err
}

func (p partitions) requireClaims(ages ...time.Duration) {
	p.T.Helper()
	for _, age := range ages {
		require.NoError(p.T, p.claim(p.Pool, fixture.UUID(), fixture.Consumer, age), "%s old", age)
	}
}

// names returns the partitions, the oldest first.
func (p partitions) names() []string {
	p.T.Helper()
	rows, err := p.Pool.Query(p.T.Context(), `SELECT c.relname::text
		FROM pg_inherits AS i JOIN pg_class AS c ON c.oid = i.inhrelid
		WHERE i.inhparent = 'public.messages'::regclass ORDER BY c.relname`)
	require.NoError(p.T, err)
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(p.T, err)
	return names
}

// tables counts the tables with the name of a partition, attached or not.
func (p partitions) tables() int {
	p.T.Helper()
	return p.Count(`SELECT count(*) FROM pg_class WHERE relkind = 'r' AND relname ~ '^messages_p\d{8}$'`)
}

// oddSession writes times as hardly anybody does, and looks for tables elsewhere.
func oddSession(c *pgxpool.Config) {
	for name, value := range map[string]string{
		"timezone": "Asia/Kolkata", "datestyle": "German, DMY", "search_path": "clock, pg_catalog",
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
	for i, mode := range fixture.ExecModes {
		by := intervals[i%len(intervals)]
		t.Run(fmt.Sprintf("%s %s", by, mode), func(t *testing.T) {
			t.Parallel()
			p := newPartitions(t, by, fixture.Conns(1), fixture.ExecMode(mode), oddSession)
			require.Error(t, p.claim(p.Pool, "m", fixture.Consumer, 0), "no partition yet")
			report := p.maintain(90 * day)
			require.Equal(t, p.names(), report.Created)
			require.Empty(t, report.Dropped)
			require.Empty(t, report.Kept)
			p.requireClaims(90*day-time.Minute, 45*day, day, 0, -5*time.Minute, -14*day)
			require.Equal(t, 1, p.Count(`SELECT count(DISTINCT extract(hour FROM edge AT TIME ZONE 'UTC')) FROM (
				SELECT substring(pg_get_expr(relpartbound, oid) FROM 'FROM \(''(.*)''\) TO')::timestamptz AS edge
				FROM pg_class WHERE relispartition AND relkind = 'r') AS edges`), "all begin at the same hour of UTC")

			report = p.maintain(90 * day)
			require.Equal(t, migrations.MaintainReport{}, report)
			p.DB.Invariant(t)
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
	require.ErrorContains(t, p.claim(p.Pool, "m", fixture.Consumer, 10*day), "no partition")
	p.requireClaims(3*day, 0, -14*day)
}

// Every name that a table can have is one that its partitions can have.
func TestMaintainWithOddNames(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for _, name := range oddNames {
		w.Exec(`CREATE SCHEMA ` + pgx.Identifier{name}.Sanitize())
		cfg := &migrations.Config{Schema: name, Table: name, PartitionBy: migrations.Month}
		_, err := migrations.Apply(t.Context(), w.Pool, cfg)
		require.NoError(t, err, name)
		report, err := migrations.Maintain(t.Context(), w.Pool, cfg, keeping(90*day))
		require.NoError(t, err, name)
		require.GreaterOrEqual(t, len(report.Created), 4)
		for _, partition := range report.Created {
			require.Equal(t, 1, w.Count(`SELECT count(*) FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
				WHERE n.nspname = $1::text AND c.relname = $2::text`, name, partition), "stored verbatim: %s", partition)
		}
		report, err = migrations.Maintain(t.Context(), w.Pool, cfg, keeping(time.Hour))
		require.NoError(t, err, name)
		require.GreaterOrEqual(t, len(report.Dropped), 2, name)
	}
}

// Who claims needs rights on the table alone. Maintenance needs to own it, and says so. What it makes belongs to the owner
// of the table, so that any role of that owner can drop it.
func TestRightsOnPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`CREATE SCHEMA own`)
	cfg := &migrations.Config{Schema: "own", Table: "messages", PartitionBy: migrations.Week}
	_, err := migrations.Apply(t.Context(), w.Pool, cfg)
	require.NoError(t, err)

	visitor := w.DB.Pool(t, w.Role("visitor", `GRANT USAGE ON SCHEMA own TO {role}`,
		`GRANT SELECT, INSERT ON own.messages TO {role}`))
	_, err = migrations.Maintain(t.Context(), visitor, cfg, keeping(20*day))
	fixture.RequireState(t, "42501", err)
	require.ErrorContains(t, err, `the role needs USAGE and CREATE on schema "own", and must own table "messages" to change it`)

	owner := w.DB.Name() + "_owner"
	quoted := pgx.Identifier{owner}.Sanitize()
	w.Role("owner", `GRANT USAGE, CREATE ON SCHEMA own TO {role}`, `ALTER TABLE own.messages OWNER TO {role}`)
	for i, retention := range []time.Duration{60 * day, day} {
		member := w.DB.Pool(t, w.Role(fmt.Sprintf("member%d", i), `GRANT USAGE, CREATE ON SCHEMA own TO {role}`,
			`GRANT `+quoted+` TO {role}`))
		report, err := migrations.Maintain(t.Context(), member, cfg, keeping(retention))
		require.NoError(t, err)
		require.NotEmpty(t, slices.Concat(report.Created, report.Dropped))
	}
	require.Zero(t, w.Count(`SELECT count(*) FROM pg_class WHERE relname LIKE 'messages%' AND relkind IN ('r', 'p')
		AND relname NOT IN ('messages_migrations', 'messages_horizon') AND relowner <> $1::text::regrole`, quoted))

	claim := strings.ReplaceAll(claimPartitioned, "public.", "own.")
	_, err = visitor.Exec(t.Context(), claim, "m", fixture.Consumer, 0.0)
	require.NoError(t, err)
	_, err = visitor.Exec(t.Context(), `SELECT FROM own.messages WHERE message_id = 'm' AND message_time = now()`)
	require.NoError(t, err)
}

// Behind PgBouncer in transaction mode, too.
func TestMaintainThroughPgBouncer(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	bouncer := pgbouncer.Start(t, p.DB.DSN())
	p.Pool = p.DB.Pool(t, func(c *pgxpool.Config) { bouncer.Through(c.ConnConfig) }, fixture.ExecMode(pgx.QueryExecModeExec))
	p.maintain(10 * day)
	p.requireClaims(9*day, 0)
	holder, err := p.Pool.Begin(t.Context())
	require.NoError(t, err)
	require.NoError(t, p.claim(holder, "m", fixture.Consumer, 0))
	require.Len(t, p.expire(3*day).Dropped, 7)
	require.NoError(t, holder.Commit(t.Context()))
	require.Equal(t, len(p.names()), p.tables())
	p.DB.Invariant(t)
}

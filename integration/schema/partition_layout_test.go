package schema

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// The partitioned table goes up and down like the other one, under the same versions.
func TestMigratePartitionedUpAndDown(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, fixture.Conns(1), mode)
		cfg := &migrations.Config{Table: "messages", PartitionBy: migrations.Week}
		steps, err := migrations.SQL(cfg)
		require.NoError(t, err)
		m := migrator{World: w, cfg: cfg, steps: steps}
		m.requireState(0)
		for range 2 {
			m.requireApply(0, len(steps))
			_, err := migrations.Maintain(t.Context(), w.Pool, cfg, migrations.MaintainOptions{})
			require.NoError(t, err)
			m.requireApply(len(steps), len(steps))
			for v := len(steps); v > 0; v-- {
				m.requireDown(v, v-1)
			}
			require.Zero(t, w.Count(`SELECT count(*) FROM pg_class WHERE relname ~ '^messages(_p|$)'`))
		}
		w.DB.Invariant(t)
	})
}

// A table of another layout is an error that says which, for everybody who asks, and stays as it is.
func TestLayoutsAreNotMixed(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Week)
	p.maintain(20 * day)
	p.Exec(`CREATE TABLE IF NOT EXISTS messages_before AS SELECT oid FROM pg_class`)
	for _, c := range []struct {
		cfg  migrations.Config
		want string
	}{
		{migrations.Config{PartitionBy: migrations.Day}, `"txidem_messages" in schema "public" has no partitions`},
		{migrations.Config{Table: "messages"}, `has partitions, but PartitionBy is not set: set PartitionBy to match the table`},
		{migrations.Config{Table: "messages", PartitionBy: migrations.Day}, `has partitions by Week, but PartitionBy is Day`},
		{migrations.Config{Table: "messages", PartitionBy: migrations.Month}, `has partitions by Week, but PartitionBy is Month`},
	} {
		_, applyErr := migrations.Apply(t.Context(), p.Pool, &c.cfg)
		_, statusErr := migrations.Status(t.Context(), p.Pool, &c.cfg)
		_, downErr := migrations.Down(t.Context(), p.Pool, &c.cfg)
		errs := []error{applyErr, statusErr, downErr}
		if c.cfg.PartitionBy != 0 {
			_, err := migrations.Maintain(t.Context(), p.Pool, &c.cfg, keeping(1))
			errs = append(errs, err)
		}
		for _, err := range errs {
			var misfit *migrations.LayoutError
			require.ErrorAs(t, err, &misfit)
			require.Equal(t, c.cfg.PartitionBy, misfit.PartitionBy)
			require.ErrorContains(t, err, c.want)
		}
	}
	require.Zero(t, p.Count(`SELECT count(*) FROM pg_class WHERE relname LIKE '%messages%' AND relkind IN ('r', 'p')
		AND relname <> 'messages_before' AND oid NOT IN (SELECT oid FROM messages_before)`), "nothing was made")
	p.requireClaims(19*day, 0)
}

// What somebody else has attached is not touched, nor what is beside it.
func TestPartitionsOfSomebodyElse(t *testing.T) {
	t.Parallel()
	for name, attach := range map[string]string{
		"default":   `CREATE TABLE other PARTITION OF messages DEFAULT`,
		"half days": `CREATE TABLE other PARTITION OF messages FOR VALUES FROM ('2020-01-01 00:00+00') TO ('2020-01-01 12:00+00')`,
		"unbounded": `CREATE TABLE other PARTITION OF messages FOR VALUES FROM (MINVALUE) TO ('2020-01-01 00:00+00')`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPartitions(t, migrations.Day)
			p.maintain(5 * day)
			before := p.names()
			p.Exec(attach)
			_, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, keeping(day))
			var misfit *migrations.LayoutError
			require.ErrorAs(t, err, &misfit)
			require.ErrorContains(t, err, `has partition "other"`)
			require.ErrorContains(t, err, `detach that partition`)
			require.Equal(t, append(before, "other"), p.names())

			p.Exec(`ALTER TABLE messages DETACH PARTITION other`)
			require.Len(t, p.expire(day).Dropped, 4)
			require.Equal(t, 1, p.Count(`SELECT count(*) FROM pg_class WHERE relname = 'other'`))
		})
	}
}

// A name that is taken is said, and nothing is half made.
func TestNameOfAPartitionIsTaken(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Month)
	p.Exec(`DO $$ BEGIN
		EXECUTE to_char(date_trunc('month', now() AT TIME ZONE 'UTC'), '"CREATE VIEW messages_p"YYYYMMDD" AS SELECT"');
	END $$`)
	_, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, keeping(day))
	fixture.RequireState(t, "42P07", err)
	require.ErrorContains(t, err, "already exists")
	require.ErrorContains(t, err, "rename the conflicting relation")
	require.Empty(t, p.names())
}

// Maintenance that no server can do is refused by the name of what is wrong, and nothing is sent.
func TestMaintainRefuses(t *testing.T) {
	t.Parallel()
	var sent fixture.Statements
	pool := testdb.New(t).Pool(t, sent.Install)
	byDay := &migrations.Config{PartitionBy: migrations.Day}
	for _, c := range []struct {
		field string
		cfg   *migrations.Config
		every time.Duration
		o     migrations.MaintainOptions
	}{
		{"PartitionBy", nil, time.Hour, keeping(day)},
		{"PartitionBy", &migrations.Config{PartitionBy: -1}, time.Hour, keeping(day)},
		{"Table", &migrations.Config{Table: "a\nb", PartitionBy: migrations.Day}, time.Hour, keeping(day)},
		{"Retention", byDay, time.Hour, keeping(-1)},
		{"Ahead", byDay, time.Hour, migrations.MaintainOptions{Ahead: -1}},
		{"every", byDay, 0, keeping(day)},
		{"every", byDay, -time.Hour, keeping(day)},
	} {
		err := migrations.RunMaintainer(t.Context(), pool, c.cfg, c.every, c.o)
		if c.field != "every" {
			_, once := migrations.Maintain(t.Context(), pool, c.cfg, c.o)
			require.Equal(t, err, once)
		}
		var refused *migrations.ConfigError
		require.ErrorAs(t, err, &refused)
		require.Equal(t, c.field, refused.Field)
	}
	require.Empty(t, sent.List())
}

// The maintainer goes on after errors, tells them, and ends with its context.
func TestRunMaintainer(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := &migrations.Config{Table: "messages", PartitionBy: migrations.Day}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	told := make(chan error)
	o := keeping(day)
	o.Observe = func(_ migrations.MaintainReport, err error) { told <- err }
	ended := make(chan error)
	go func() { ended <- migrations.RunMaintainer(ctx, w.Pool, cfg, time.Millisecond, o) }()
	require.ErrorContains(t, <-told, `table "messages" in schema "public" does not exist: call Apply first`)
	_, err := migrations.Apply(t.Context(), w.Pool, cfg)
	require.NoError(t, err)
	for err = <-told; err != nil; err = <-told {
		require.ErrorContains(t, err, "does not exist")
	}
	cancel()
	for {
		select {
		case err := <-told:
			t.Log(err)
		case err := <-ended:
			require.ErrorIs(t, err, context.Canceled)
			return
		}
	}
}

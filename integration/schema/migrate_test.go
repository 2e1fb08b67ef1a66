package schema

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func newestVersion(t *testing.T) int {
	t.Helper()
	steps, err := migrations.SQL(nil)
	require.NoError(t, err)
	return len(steps)
}

// advisoryLocks counts the advisory locks in the test's database.
func advisoryLocks(w *fixture.World) int {
	w.T.Helper()
	return w.Count(`SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`)
}

// stuckMigration is an Apply that has the migration lock and waits inside its first step.
type stuckMigration struct {
	blocker pgx.Tx // has made a table of the same name and not committed
	done    chan struct{}
	report  migrations.Report
	err     error
}

func stickMigration(w *fixture.World, cfg *migrations.Config) *stuckMigration {
	w.T.Helper()
	blocker, err := w.Pool.Begin(w.T.Context())
	require.NoError(w.T, err)
	_, err = blocker.Exec(w.T.Context(), `CREATE TABLE `+pgx.Identifier{cfg.Schema, cfg.Table}.Sanitize()+` (n int)`)
	require.NoError(w.T, err)
	s := &stuckMigration{blocker: blocker, done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.report, s.err = migrations.Apply(context.WithoutCancel(w.T.Context()), w.Pool, cfg)
	}()
	w.T.Cleanup(func() { <-s.done })
	w.T.Cleanup(func() { _ = blocker.Rollback(context.WithoutCancel(w.T.Context())) }) // when the test has failed before
	w.WaitForLockWaiters(1)
	return s
}

// end takes away what the migration waits for, and asserts that it then does its work.
func (s *stuckMigration) end(t *testing.T) {
	t.Helper()
	require.NoError(t, s.blocker.Rollback(t.Context()))
	<-s.done
	require.NoError(t, s.err)
	require.NotEmpty(t, s.report.Applied)
}

// Migrations of other schemas and tables do not wait for one that holds its lock.
func TestMigrationsOfOtherNamesDoNotWait(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(6))
	w.Exec(`CREATE SCHEMA a`)
	w.Exec(`CREATE SCHEMA b`)
	stuck := stickMigration(w, &migrations.Config{Schema: "a", Table: "messages"})
	for _, cfg := range []*migrations.Config{{Schema: "b", Table: "messages"}, {Schema: "a", Table: "others"}} {
		report, err := migrations.Apply(t.Context(), w.Pool, cfg)
		require.NoError(t, err)
		require.NotEmpty(t, report.Applied)
	}
	select {
	case <-stuck.done:
		require.FailNow(t, "the first migration did not stay behind", "%v", stuck.err)
	default:
	}
	stuck.end(t)
}

// Behind a lock that somebody else holds, Apply ends with its context or its LockTimeout, and leaves
// nothing behind.
func TestMigrationBehindALock(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(6))
	stuck := stickMigration(w, &migrations.Config{Schema: "public", Table: "messages", LockTimeout: time.Hour})

	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_, err := migrations.Apply(ctx, w.Pool, &migrations.Config{Table: "messages", LockTimeout: time.Hour})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, t.Context().Err())

	_, err = migrations.Apply(t.Context(), w.Pool, &migrations.Config{Table: "messages", LockTimeout: 50 * time.Millisecond})
	fixture.RequireState(t, "55P03", err)
	require.ErrorContains(t, err, "the migration lock")
	require.ErrorContains(t, err, "held a conflicting lock for 50ms")

	stuck.end(t)
	report, err := migrations.Apply(t.Context(), w.Pool, &migrations.Config{Table: "messages"})
	require.NoError(t, err)
	require.Empty(t, report.Applied)
	require.Zero(t, advisoryLocks(w))
	w.DB.Invariant(t)
}

// The LockTimeout bounds the wait of a step as well.
func TestMigrationStepBehindALock(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := &migrations.Config{LockTimeout: 50 * time.Millisecond}
	holder, err := w.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = holder.Exec(t.Context(), `LOCK TABLE txidem_messages, txidem_messages_horizon IN ACCESS SHARE MODE`)
	require.NoError(t, err)
	_, err = migrations.Down(t.Context(), w.Pool, cfg)
	fixture.RequireState(t, "55P03", err)
	require.ErrorContains(t, err, fmt.Sprintf("step %04d_", newestVersion(t)))
	require.NoError(t, holder.Rollback(t.Context()))
	_, err = migrations.Down(t.Context(), w.Pool, cfg)
	require.NoError(t, err)
	require.Zero(t, advisoryLocks(w))
}

// A step that fails leaves no lock and no version, and the next run works.
func TestFailingStep(t *testing.T) {
	t.Parallel()
	for kind, create := range map[string]string{
		"table": `CREATE TABLE messages (n int)`,
		"view":  `CREATE VIEW messages AS SELECT 1 AS n`,
		"index": `CREATE INDEX messages ON biz (v)`,
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			cfg := &migrations.Config{Table: "messages"}
			w.Exec(create)
			_, err := migrations.Apply(t.Context(), w.Pool, cfg)
			fixture.RequireState(t, "42P07", err)
			require.ErrorContains(t, err, `table "messages" exists in schema "public" and was not created by this package`)
			require.Zero(t, advisoryLocks(w))
			require.Zero(t, w.Count(`SELECT count(*) FROM pg_class WHERE relname = 'messages_migrations'`), "nothing is half done")

			w.Exec(`DROP ` + kind + ` messages`)
			report, err := migrations.Apply(t.Context(), w.Pool, cfg)
			require.NoError(t, err)
			require.Len(t, report.Applied, newestVersion(t))
			w.DB.Invariant(t)
		})
	}
}

// A guard works on every version of the schema, and one that is at work goes on while the schema changes under its pooled
// connections and their prepared statements.
func TestGuardWorksOnEveryVersion(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, fixture.Conns(1), mode)
		steps := renderSteps(t, "txidem_messages")
		require.Greater(t, len(steps), 1)
		for v := len(steps); v >= 1; v-- {
			w.UseOnce("txidem_messages")
			w.Exec(`TRUNCATE txidem_messages`)
			report, err := migrations.Down(t.Context(), w.Pool, nil)
			require.NoError(t, err)
			require.Equal(t, v-1, report.To)
		}
		for _, m := range steps {
			w.Exec(m.Up)
			w.UseOnce("txidem_messages")
			w.Exec(`TRUNCATE txidem_messages`)
		}
		w.DB.Invariant(t)
	})
}

const (
	checksOf    = `SELECT count(*) FROM pg_constraint WHERE contype = 'c' AND conrelid = $1::regclass`
	notVerified = ` AND NOT convalidated`
)

// The checks on the lengths are gone from version 2 on, whatever the table is called. The way back brings them back for new
// rows, without a look at those that are there, and up again takes them away again.
func TestLengthChecksGoAndComeBack(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for _, name := range append([]string{"txidem_messages"}, oddNames...) {
		cfg := &migrations.Config{Table: name}
		_, err := migrations.Apply(t.Context(), w.Pool, cfg)
		require.NoError(t, err, name)
		table := pgx.Identifier{"public", name}.Sanitize()
		long := strings.Repeat("x", 1025)
		w.Exec(`INSERT INTO `+table+` (message_id, consumer) VALUES ($1, '')`, long)

		downTo(w, 1, cfg)
		require.Equal(t, 2, w.Count(checksOf+notVerified, table), name)
		for _, key := range [][2]string{{long + "x", "c"}, {"m", long}, {"", "c"}, {"m", ""}} {
			_, err = w.Pool.Exec(t.Context(), `INSERT INTO `+table+` (message_id, consumer) VALUES ($1, $2)`, key[0], key[1])
			fixture.RequireState(t, "23514", err)
		}
		_, err = migrations.Apply(t.Context(), w.Pool, cfg)
		require.NoError(t, err, name)
		require.Zero(t, w.Count(checksOf, table), name)
	}
	w.DB.Invariant(t)
}

// downTo takes steps back until the schema has that version.
func downTo(w *fixture.World, version int, cfg *migrations.Config) {
	w.T.Helper()
	for v := newestVersion(w.T); v > version; v-- {
		report, err := migrations.Down(w.T.Context(), w.Pool, cfg)
		require.NoError(w.T, err)
		require.Equal(w.T, v-1, report.To)
	}
}

// Somebody has dropped one of the checks by hand: the step that drops both takes no offence.
func TestLengthCheckDroppedByHand(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	downTo(w, 1, nil)
	w.Exec(`ALTER TABLE txidem_messages DROP CONSTRAINT txidem_consumer_length`)
	_, err := migrations.Apply(t.Context(), w.Pool, nil)
	require.NoError(t, err)
	require.Zero(t, w.Count(checksOf, "txidem_messages"))
}

// A step that changes the table waits for a message in a handler, no longer than LockTimeout, and then leaves the schema as
// it was. The handler goes on, and so does the step once that has ended.
func TestMigrationBehindAHandler(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	downTo(w, 1, nil)
	h := w.Hold(w.Guard, "m")
	report, err := migrations.Apply(t.Context(), w.Pool, &migrations.Config{LockTimeout: 50 * time.Millisecond})
	fixture.RequireState(t, "55P03", err)
	require.ErrorContains(t, err, "migrations: step 0002_no_length_checks: ")
	require.Equal(t, migrations.Report{From: 1, To: 1}, report)

	done := make(chan error, 1)
	go func() {
		_, err := migrations.Apply(context.WithoutCancel(t.Context()), w.Pool, nil)
		done <- err
	}()
	w.WaitForLockWaiters(1)
	report, err = migrations.Apply(t.Context(), w.Pool, &migrations.Config{LockTimeout: 50 * time.Millisecond})
	fixture.RequireState(t, "55P03", err)
	require.ErrorContains(t, err, "migrations: acquiring the migration lock: ")
	require.Equal(t, migrations.Report{From: 1, To: 1}, report)
	h.End(nil)
	require.NoError(t, h.Err)
	require.NoError(t, <-done)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireEffects(1)
}

// The connection breaks while COMMIT is under way, before the server has it or after. The Report does not say that the
// schema was migrated, the error says how to find out, and calling Apply again brings it up.
func TestMigrationWhoseCommitIsLost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		direction pgproxy.Direction
		committed int
	}{"request": {pgproxy.ToServer, 0}, "answer": {pgproxy.ToClient, newestVersion(t)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			cfg := &migrations.Config{Table: "messages"}
			report, err := migrations.Apply(t.Context(), poolThatLosesCommit(w, c.direction), cfg)
			require.ErrorContains(t, err, "migrations: COMMIT (call Status to check the outcome): ")
			require.Equal(t, migrations.Report{}, report)

			state, err := migrations.Status(t.Context(), w.Pool, cfg)
			require.NoError(t, err)
			require.Equal(t, c.committed, state.Current)
			report, err = migrations.Apply(t.Context(), w.Pool, cfg)
			require.NoError(t, err)
			require.Equal(t, newestVersion(t), report.To)
			require.Equal(t, newestVersion(t)-c.committed, len(report.Applied))
			w.DB.Invariant(t)
		})
	}
}

// poolThatLosesCommit makes a pool whose connection breaks at the COMMIT of a transaction that writes: at the request, or at
// the answer to it.
func poolThatLosesCommit(w *fixture.World, where pgproxy.Direction) *pgxpool.Pool {
	w.T.Helper()
	config, err := pgx.ParseConfig(w.DB.DSN())
	require.NoError(w.T, err)
	proxy, err := pgproxy.Start(pgconn.NetworkAddress(config.Host, config.Port))
	require.NoError(w.T, err)
	w.T.Cleanup(proxy.Close)
	var armed atomic.Bool
	proxy.Observe(func(m pgproxy.Message) pgproxy.Verdict {
		if m.Direction == where && armed.CompareAndSwap(true, false) {
			return pgproxy.Drop
		}
		return pgproxy.Pass
	})
	return w.DB.Pool(w.T, fixture.Conns(1), func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port = proxy.Addr().IP.String(), uint16(proxy.Addr().Port)
		c.ConnConfig.TLSConfig, c.ConnConfig.Fallbacks = nil, nil
		c.ConnConfig.Tracer = &commitWatcher{armed: &armed}
	})
}

// commitWatcher sees the COMMIT that ends a migration before it is sent: the one after the step was booked.
type commitWatcher struct {
	fixture.ErrorTracer
	booked bool
	armed  *atomic.Bool
}

func (c *commitWatcher) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	c.booked = c.booked || strings.HasPrefix(data.SQL, "INSERT INTO")
	if c.booked && data.SQL == "commit" {
		c.armed.Store(true)
	}
	return ctx
}

// Where serializable and deferrable are a role's defaults, a transaction that only reads would wait for whoever writes:
// Apply, Status and Check do not.
func TestLooksDoNotWaitForWriters(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	writer, err := w.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.Serializable})
	require.NoError(t, err)
	_, err = writer.Exec(t.Context(), `INSERT INTO biz (v) VALUES ('open')`)
	require.NoError(t, err)
	pool := w.DB.Pool(t, func(c *pgxpool.Config) {
		c.ConnConfig.RuntimeParams["default_transaction_isolation"] = "serializable"
		c.ConnConfig.RuntimeParams["default_transaction_deferrable"] = "on"
	})
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	_, err = migrations.Apply(ctx, pool, nil)
	require.NoError(t, err)
	_, err = migrations.Status(ctx, pool, nil)
	require.NoError(t, err)
	require.NoError(t, fixture.NewGuard(t, pool, &txidem.Config{Consumer: fixture.Consumer}).Check(ctx))
	require.NoError(t, writer.Rollback(t.Context()))
}

// Every error is one line that begins with the package's name, also where pgx has a line for each address that it tried.
func TestMigrationErrorsAreOneLine(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`DROP TABLE txidem_messages`)
	w.Exec(`CREATE TABLE taken (n int)`)
	w.Exec(`CREATE TABLE gone_migrations (version int, name text)`)
	w.Exec(`INSERT INTO gone_migrations VALUES (1, 'messages')`)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx  context.Context
		db   migrations.DB
		cfg  *migrations.Config
		want string
	}{
		"no server":    {t.Context(), unreachable(t), nil, "reading the schema version: "},
		"ended":        {ended, w.Pool, nil, "context canceled"},
		"no schema":    {t.Context(), w.Pool, &migrations.Config{Schema: "nowhere"}, "create it first"},
		"taken":        {t.Context(), w.Pool, &migrations.Config{Table: "taken"}, "was not created by this package"},
		"table gone":   {t.Context(), w.Pool, &migrations.Config{Table: "gone"}, "was migrated but no longer exists"},
		"refused name": {t.Context(), w.Pool, &migrations.Config{Schema: "a\nb"}, "control character"},
	} {
		_, err := migrations.Apply(c.ctx, c.db, c.cfg)
		require.ErrorContains(t, err, c.want, name)
		require.True(t, strings.HasPrefix(err.Error(), "migrations: "), "%s: %v", name, err)
		require.Equal(t, 1, strings.Count(err.Error(), "migrations: "), "%s: %v", name, err)
		require.NotContains(t, err.Error(), "\n", name)
	}
}

// unreachable makes a pool on two addresses at which nobody listens.
func unreachable(t *testing.T) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), "host=127.0.0.1,127.0.0.1 port=1,2 user=nobody dbname=nothing sslmode=disable")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// What is missing is said with the next step.
func TestMigrationHints(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, err := migrations.Apply(t.Context(), w.Pool, &migrations.Config{Schema: "nowhere"})
	fixture.RequireState(t, "3F000", err)
	require.ErrorContains(t, err, `schema "nowhere" does not exist: create it first`)

	w.Exec(`CREATE SCHEMA closed`)
	pool := w.DB.Pool(t, w.Role("visitor", `GRANT USAGE ON SCHEMA closed TO {role}`))
	_, err = migrations.Apply(t.Context(), pool, &migrations.Config{Schema: "closed"})
	fixture.RequireState(t, "42501", err)
	require.ErrorContains(t, err, `the role needs USAGE and CREATE on schema "closed", `+
		`and must own table "txidem_messages" to change it`)
}

// A service that calls Apply without the privileges to migrate still starts when only an optional step is missing.
func TestApplySkipsOptionalStep(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	service := w.DB.Pool(t, w.Role("service", `GRANT SELECT ON txidem_messages_migrations TO {role}`))
	downTo(w, 3, nil)
	report, err := migrations.Apply(t.Context(), service, nil)
	require.NoError(t, err)
	require.Equal(t, 3, report.To)
	fixture.RequireState(t, "42501", report.Skipped)
	require.Contains(t, report.String(), "permission denied")

	_, err = migrations.Down(t.Context(), w.Pool, nil)
	require.NoError(t, err)
	_, err = migrations.Apply(t.Context(), service, nil)
	fixture.RequireState(t, "42501", err)
}

// A role that owns the tables and may write the versions can take the step back: nothing is made that is there already.
func TestDownNeedsNoRightToCreate(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.MigrateOwn()
	cfg := &migrations.Config{Schema: "own"}
	pool := w.DB.Pool(t, w.Role("owner", `GRANT USAGE ON SCHEMA own TO {role}`,
		`ALTER TABLE own.txidem_messages OWNER TO {role}`, `ALTER TABLE own.txidem_messages_horizon OWNER TO {role}`,
		`GRANT SELECT, INSERT, DELETE ON own.txidem_messages_migrations TO {role}`))
	for range newestVersion(t) {
		report, err := migrations.Down(t.Context(), pool, cfg)
		require.NoError(t, err)
		require.NotEmpty(t, report.Applied)
	}
	_, err := migrations.Apply(t.Context(), pool, cfg)
	fixture.RequireState(t, "42501", err)
	require.ErrorContains(t, err, "step 0001")
}

// When there is nothing to do, Apply and Status only read: a role that may read the versions and no more is enough, the
// server keeps the transaction read only, and neither a locked table nor a locked version table holds them up.
func TestUpToDateOnlyReads(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`CREATE SCHEMA own`)
	cfg := &migrations.Config{Schema: "own", LockTimeout: time.Millisecond}
	_, err := migrations.Apply(t.Context(), w.Pool, cfg)
	require.NoError(t, err)

	holder, err := w.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = holder.Exec(t.Context(), `LOCK TABLE own.txidem_messages IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	_, err = holder.Exec(t.Context(), `LOCK TABLE own.txidem_messages_migrations IN EXCLUSIVE MODE`)
	require.NoError(t, err)

	var sent fixture.Statements
	pool := w.DB.Pool(t, sent.Install, w.Role("reader", `GRANT USAGE ON SCHEMA own TO {role}`,
		`GRANT SELECT ON own.txidem_messages_migrations TO {role}`))
	report, err := migrations.Apply(t.Context(), pool, cfg)
	require.NoError(t, err)
	require.Empty(t, report.Applied)
	state, err := migrations.Status(t.Context(), pool, cfg)
	require.NoError(t, err)
	require.Empty(t, state.Pending)
	requireReadOnly(t, sent.List())

	require.NoError(t, holder.Rollback(t.Context()))
	_, err = migrations.Down(t.Context(), pool, cfg)
	fixture.RequireState(t, "42501", err) // so the role really could not have done more
}

// requireReadOnly asserts that every statement reads, inside a transaction that the server keeps read only.
func requireReadOnly(t *testing.T, sent []string) {
	t.Helper()
	require.NotEmpty(t, sent)
	inside := false
	for _, sql := range sent {
		switch text := strings.ToLower(strings.TrimSpace(sql)); text {
		case "begin isolation level read committed read only":
			inside = true
		case "commit":
			inside = false
		default:
			require.True(t, inside && strings.HasPrefix(text, "select"), sql)
			require.NotContains(t, text, "_lock", sql)
		}
	}
}

// Status, Apply and Down report what is there and what they did; all of it over a pool of one connection, and in every
// exec mode.
func TestMigrateUpAndDown(t *testing.T) {
	t.Parallel()
	for _, mode := range fixture.ExecModes {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Conns(1), fixture.ExecMode(mode))
			m := migrator{World: w, cfg: &migrations.Config{Table: "messages"}, steps: renderSteps(t, "messages")}
			m.requireState(0)
			m.requireDown(0, 0) // nothing there: nothing to take back, and nothing is made
			require.Zero(t, w.Count(`SELECT count(*) FROM pg_class WHERE relname LIKE 'messages%'`))
			for range 2 {
				m.requireApply(0, len(m.steps))
				m.requireApply(len(m.steps), len(m.steps))
				for v := len(m.steps); v > 0; v-- {
					m.requireDown(v, v-1)
				}
				m.requireDown(0, 0)
				require.Zero(t, w.Count(`SELECT count(*) FROM pg_class WHERE relname = 'messages'`))
			}
			require.Equal(t, 1, w.Count(`SELECT count(*) FROM pg_class WHERE relname = 'txidem_messages'`), "others stay")
			require.Zero(t, advisoryLocks(w))
			w.DB.Invariant(t)
		})
	}
}

func renderSteps(t *testing.T, table string) []migrations.Migration {
	t.Helper()
	steps, err := migrations.SQL(&migrations.Config{Table: table})
	require.NoError(t, err)
	return steps
}

// migrator asserts the results of package migrations for one table.
type migrator struct {
	*fixture.World
	cfg   *migrations.Config
	steps []migrations.Migration
}

func (m migrator) requireState(current int) {
	m.T.Helper()
	state, err := migrations.Status(m.T.Context(), m.Pool, m.cfg)
	require.NoError(m.T, err)
	require.Equal(m.T, current, state.Current)
	require.Equal(m.T, len(m.steps), state.Newest)
	require.Equal(m.T, len(m.steps)-current, len(state.Pending))
	if current < len(m.steps) {
		require.Equal(m.T, m.steps[current:], state.Pending)
		want := fmt.Sprintf("version %d of %d: %d to apply", current, state.Newest, len(state.Pending))
		require.Contains(m.T, state.String(), want)
	} else {
		require.Contains(m.T, state.String(), "up to date")
	}
}

func (m migrator) requireApply(from, to int) {
	m.T.Helper()
	report, err := migrations.Apply(m.T.Context(), m.Pool, m.cfg)
	require.NoError(m.T, err)
	m.requireReport(report, from, to)
	require.Len(m.T, report.Applied, to-from)
	m.requireState(to)
}

func (m migrator) requireDown(from, to int) {
	m.T.Helper()
	report, err := migrations.Down(m.T.Context(), m.Pool, m.cfg)
	require.NoError(m.T, err)
	m.requireReport(report, from, to)
	require.Len(m.T, report.Applied, from-to)
	m.requireState(to)
}

func (m migrator) requireReport(report migrations.Report, from, to int) {
	m.T.Helper()
	require.Equal(m.T, from, report.From)
	require.Equal(m.T, to, report.To)
	if from == to {
		require.Contains(m.T, report.String(), fmt.Sprintf("version %d: nothing to do", to))
	} else {
		require.Contains(m.T, report.String(), fmt.Sprintf("from version %d to %d", from, to))
	}
}

// A schema that a newer build made is left as it is, so that a replica of the older build can start beside it.
func TestSchemaNewerThanThisBuild(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	future := newestVersion(t) + 1
	w.Exec(`INSERT INTO txidem_messages_migrations (version, name) VALUES ($1, 'future')`, future)
	w.RequireOutcome(txidem.Processed, "m", w.OK)

	report, err := migrations.Apply(t.Context(), w.Pool, nil)
	require.NoError(t, err)
	require.Equal(t, migrations.Report{From: future, To: future}, report)

	state, err := migrations.Status(t.Context(), w.Pool, nil)
	require.NoError(t, err)
	require.Equal(t, migrations.State{Current: future, Newest: future - 1}, state)
	require.Contains(t, state.String(), "newer than")

	report, err = migrations.Down(t.Context(), w.Pool, nil)
	require.ErrorContains(t, err, fmt.Sprintf("version %d but the latest in this release is %d", future, future-1))
	require.Equal(t, future, report.To)
	require.Equal(t, future, w.Count(`SELECT max(version) FROM txidem_messages_migrations`))
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
	w.RequireEffects(1)
}

// People who keep their schema in a tool of their own run the SQL text: the guard works on what it makes, and Apply says
// that the table is not its own.
func TestSchemaMadeByAnotherTool(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(ctx context.Context, conn *pgx.Conn, sql string) error{
		"plain": func(ctx context.Context, conn *pgx.Conn, sql string) error {
			return conn.PgConn().Exec(ctx, sql).Close()
		},
		"in a transaction": func(ctx context.Context, conn *pgx.Conn, sql string) error {
			return conn.PgConn().Exec(ctx, "BEGIN;\n"+sql+"\nCOMMIT").Close()
		},
		"psql": psql,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "psql" {
				need.Program(t, "psql", "postgresql-client")
			}
			w := fixture.New(t, func(c *txidem.Config) { c.Table = "messages" })
			conn, err := pgx.Connect(t.Context(), w.DB.DSN())
			require.NoError(t, err)
			defer conn.Close(context.WithoutCancel(t.Context()))
			steps := renderSteps(t, "messages")
			for _, m := range steps {
				require.NoError(t, run(t.Context(), conn, m.Up))
			}
			w.UseOnce("messages")

			_, err = migrations.Apply(t.Context(), w.Pool, &migrations.Config{Table: "messages"})
			require.ErrorContains(t, err, "was not created by this package: migrate it with the tool that created it")
			w.RequireOutcome(txidem.Duplicate, "kept", w.OK)

			for i := range steps {
				require.NoError(t, run(t.Context(), conn, steps[len(steps)-1-i].Down))
			}
			require.Zero(t, w.Count(`SELECT count(*) FROM pg_class WHERE relname = 'messages'`))
			w.DB.Invariant(t)
		})
	}
}

// psql runs the text as a file, as the documentation says.
func psql(ctx context.Context, conn *pgx.Conn, sql string) error {
	cmd := exec.CommandContext(ctx, "psql", "-X", "-q", "-1", "-v", "ON_ERROR_STOP=1", "-f", "-", conn.Config().ConnString())
	cmd.Stdin = strings.NewReader(sql)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("psql: %w: %s", err, out)
	}
	return nil
}

// oddNames are names that PostgreSQL stores verbatim when they are quoted, and that break whatever quotes badly.
var oddNames = []string{
	"CamelCase", `with "quotes"`, "with space", "select", `x"; DROP TABLE biz; --`, "it's", "таблица", "a.b", "a$1b",
	"%I %s", "{table}", "{versions}", `back\slash`, `"public"."txidem_messages"`, "/* c", strings.Repeat("n", 52),
}

// Every odd name works as a schema and as a table, also where pgx writes the arguments into the statement, and nothing
// beside it is touched.
func TestOddNames(t *testing.T) {
	t.Parallel()
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeSimpleProtocol} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.ExecMode(mode))
			w.RequireOutcome(txidem.Processed, "elsewhere", w.OK)
			for _, name := range oddNames {
				useOddName(w, name)
			}
			require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages`))
			require.Equal(t, 1+len(oddNames), w.Count(`SELECT count(*) FROM biz`))
			require.Equal(t, 4+3*len(oddNames), w.Count(`SELECT count(*) FROM pg_class AS c
				JOIN pg_namespace AS n ON n.oid = c.relnamespace
				WHERE relkind = 'r' AND nspname NOT LIKE 'pg\_%' AND nspname <> 'information_schema'`), "tables")
			w.DB.Invariant(t)
		})
	}
}

func useOddName(w *fixture.World, name string) {
	w.T.Helper()
	w.Exec(`CREATE SCHEMA ` + pgx.Identifier{name}.Sanitize())
	report, err := migrations.Apply(w.T.Context(), w.Pool, &migrations.Config{Schema: name, Table: name})
	require.NoError(w.T, err, name)
	require.NotEmpty(w.T, report.Applied, name)
	require.Equal(w.T, 1, w.Count(`SELECT count(*) FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
		WHERE n.nspname = $1::text AND c.relname = $1::text`, name), "stored verbatim: %s", name)

	g := fixture.NewGuard(w.T, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Schema: name, Table: name})
	require.NoError(w.T, g.Check(w.T.Context()), name)
	for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
		outcome, err := g.Process(w.T.Context(), "m", w.OK)
		require.NoError(w.T, err, name)
		require.Equal(w.T, want, outcome, name)
	}
	require.NoError(w.T, pgx.BeginFunc(w.T.Context(), w.Pool, func(tx pgx.Tx) error {
		outcome, err := g.ClaimTx(w.T.Context(), tx, "m")
		require.Equal(w.T, txidem.Duplicate, outcome, name)
		return err
	}), name)
	require.NoError(w.T, g.Forget(w.T.Context(), "m"), name)
	seen, err := g.Seen(w.T.Context(), "m")
	require.NoError(w.T, err, name)
	require.False(w.T, seen, name)
}

// Names that cannot be stored verbatim, or that could end a line or a comment, are refused by name, and nothing is sent.
func TestUnusableNames(t *testing.T) {
	t.Parallel()
	var sent fixture.Statements
	pool := testdb.New(t).Pool(t, sent.Install)
	for _, name := range []string{"a\nb", "a\x00b", "a\tb", "\x7f", "\xff", strings.Repeat("n", 64)} {
		for field, cfg := range map[string]*migrations.Config{"Schema": {Schema: name}, "Table": {Table: name}} {
			_, applyErr := migrations.Apply(t.Context(), pool, cfg)
			_, statusErr := migrations.Status(t.Context(), pool, cfg)
			_, downErr := migrations.Down(t.Context(), pool, cfg)
			_, sqlErr := migrations.SQL(cfg)
			for _, err := range []error{applyErr, statusErr, downErr, sqlErr} {
				require.ErrorContains(t, err, "migrations: "+field, "%q", name)
			}
			_, err := txidem.New(pool, &txidem.Config{Consumer: fixture.Consumer, Schema: cfg.Schema, Table: cfg.Table})
			var configErr *txidem.ConfigError
			require.True(t, errors.As(err, &configErr), "%q", name)
			require.Equal(t, field, configErr.Field)
		}
	}
	require.Empty(t, sent.List())
}

// A version table that somebody else has written to is an error that says so, and nothing is dropped.
func TestTamperedVersionTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`UPDATE txidem_messages_migrations SET name = 'other'`)
	_, err := migrations.Down(t.Context(), w.Pool, nil)
	require.ErrorContains(t, err, "modified outside this package")
	w.Exec(`UPDATE txidem_messages_migrations SET version = -version`)
	_, err = migrations.Status(t.Context(), w.Pool, nil)
	require.ErrorContains(t, err, "not written by this package")
	_, err = migrations.Apply(t.Context(), w.Pool, nil)
	require.ErrorContains(t, err, "not written by this package")
	_, err = migrations.Down(t.Context(), w.Pool, nil)
	require.ErrorContains(t, err, "not written by this package")
	w.RequireEffects(0)
}

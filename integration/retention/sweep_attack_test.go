package retention

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// swept is the end of a sweep that ran beside the test.
type swept struct {
	result txidem.SweepResult
	err    error
}

func sweepBeside(ctx context.Context, g *txidem.Guard, o txidem.SweepOptions) <-chan swept {
	done := make(chan swept, 1)
	go func() {
		result, err := g.Sweep(ctx, o)
		done <- swept{result, err}
	}()
	return done
}

// A sweep keeps others out while it pauses, and holds back no VACUUM then. One for another consumer is not its business.
func TestPauseOfASweep(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	recorded(w, "old", 20_000, "2 hours")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stepped := make(chan struct{}, 1)
	sweeping := sweepBeside(ctx, w.Guard, txidem.SweepOptions{Pause: time.Hour, Progress: func(txidem.SweepProgress) {
		stepped <- struct{}{}
	}})
	<-stepped
	w.WaitFor(`SELECT EXISTS (SELECT FROM pg_locks AS l JOIN pg_stat_activity AS a USING (pid)
		WHERE a.datname = current_database() AND l.locktype = 'advisory' AND a.state = 'idle in transaction'
		AND a.backend_xmin IS NULL AND a.backend_xid IS NULL)`)
	second, err := w.Guard.Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	require.Equal(t, txidem.SweepResult{Busy: true}, second)
	other := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: "email", Retention: time.Hour})
	second, err = other.Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	require.Equal(t, txidem.SweepResult{}, second)
	cancel()
	first := <-sweeping
	require.ErrorIs(t, first.err, context.Canceled)
	require.Equal(t, 20_000-int(first.result.Deleted), records(w))
	w.DB.Invariant(t)
}

// A pool of one connection is enough, and what the session has by default does not matter: neither that it may not write,
// nor timeouts that are shorter than the wait for a locked table.
func TestSweepOfAnOddSession(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	recorded(w, "old", 5000, "2 hours")
	changes := []func(*pgxpool.Config){fixture.Conns(1), fixture.ReadOnlyByDefault}
	for name, value := range map[string]string{
		"default_transaction_isolation": "serializable", "default_transaction_deferrable": "on",
		"statement_timeout": "1s", "idle_in_transaction_session_timeout": "10ms", "lock_timeout": "1ms",
	} {
		changes = append(changes, fixture.SessionSetting(name, value))
	}
	g := fixture.NewGuard(t, w.DB.Pool(t, changes...), &txidem.Config{Consumer: fixture.Consumer, Retention: time.Hour})
	locking := w.Begin()
	_, err := locking.Exec(t.Context(), `LOCK TABLE txidem_messages IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	sweeping := sweepBeside(t.Context(), g, txidem.SweepOptions{Pause: 30 * time.Millisecond})
	w.WaitFor(`SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'
		AND query_start < clock_timestamp() - interval '1200 ms')`)
	require.NoError(t, locking.Rollback(t.Context()))
	require.Equal(t, swept{result: txidem.SweepResult{Deleted: 5000}}, <-sweeping)
	w.DB.Invariant(t)
}

// A table that stays locked is an error that says so.
func TestSweepOfALockedTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour, fixture.InFlightWait(50*time.Millisecond))
	locking := w.Begin()
	_, err := locking.Exec(t.Context(), `LOCK TABLE txidem_messages IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	_, err = w.Guard.Sweep(t.Context(), fixture.QuickSweep)
	fixture.RequireState(t, "55P03", err)
	require.ErrorContains(t, err, "the table is locked")
	patient := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Retention: time.Hour})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err = patient.Sweep(ctx, fixture.QuickSweep)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, locking.Rollback(t.Context()))
	w.DB.Invariant(t)
}

// Sweepers that are killed at random lose count of nothing, and touch nothing that lives.
func TestSweepsThatAreKilled(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	g := fixture.NewGuard(t, w.DB.Pool(t, fixture.SessionSetting("application_name", "sweeper")),
		&txidem.Config{Consumer: fixture.Consumer, Retention: time.Hour})
	recorded(w, "live", 1000, "1 minute")
	total, deleted, unconfirmed := 0, 0, 0
	for killed := 0; killed < 30; total += 10_000 {
		recorded(w, fmt.Sprintf("old%d-", total), 10_000, "2 hours")
		sweeping := sweepBeside(t.Context(), g, txidem.SweepOptions{Pause: time.Millisecond})
		var end *swept
		for end == nil {
			killed += w.Count(`SELECT count(*) FILTER (WHERE pg_terminate_backend(pid)) FROM pg_stat_activity
				WHERE datname = current_database() AND application_name = 'sweeper' AND state <> 'idle'`)
			select {
			case s := <-sweeping:
				end = &s
			case <-time.After(rand.N(20 * time.Millisecond)):
			}
		}
		if end.err != nil {
			fixture.RequireState(t, "57P01", end.err) // killed for as long as it may try again
		}
		deleted += int(end.result.Deleted)
		unconfirmed += int(end.result.Unconfirmed)
	}
	last, err := g.Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	deleted += int(last.Deleted)
	gone := total + 1000 - records(w)
	t.Logf("%d of %d gone, %d reported, %d unconfirmed", gone, total, deleted, unconfirmed)
	require.LessOrEqual(t, deleted, gone)
	require.GreaterOrEqual(t, deleted+unconfirmed, gone)
	require.Equal(t, 1000, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id LIKE 'live%'`))
	w.DB.Invariant(t)
}

// A COMMIT without an answer is not guessed about, whether it took place or not.
func TestSweepWhoseCommitIsNotAnswered(t *testing.T) {
	t.Parallel()
	for name, direction := range map[string]pgproxy.Direction{
		"committed": pgproxy.ToClient, "not committed": pgproxy.ToServer,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			recorded(w, "old", 20_000, "2 hours")
			c := w.Pool.Config().ConnConfig
			proxy, err := pgproxy.Start(pgconn.NetworkAddress(c.Host, c.Port))
			require.NoError(t, err)
			t.Cleanup(proxy.Close)
			pool := w.DB.Pool(t, func(c *pgxpool.Config) {
				c.ConnConfig.Host, c.ConnConfig.Port = "127.0.0.1", uint16(proxy.Addr().Port)
				c.ConnConfig.Fallbacks, c.ConnConfig.TLSConfig = nil, nil
			})
			var mu sync.Mutex
			queries := 0 // those without arguments: BEGIN and COMMIT, of the first look and then of the first step
			proxy.Observe(func(m pgproxy.Message) pgproxy.Verdict {
				mu.Lock()
				defer mu.Unlock()
				if m.Direction == pgproxy.ToServer && m.Name() == "Query" {
					queries++
				}
				if queries == 4 && m.Direction == direction {
					queries++
					return pgproxy.Drop
				}
				return pgproxy.Pass
			})
			result, err := fixture.NewGuard(t, pool, &txidem.Config{
				Consumer: fixture.Consumer, Retention: time.Hour,
			}).Sweep(t.Context(), fixture.QuickSweep)
			require.NoError(t, err)
			require.Positive(t, result.Unconfirmed)
			require.Equal(t, 20_000, int(result.Deleted+result.Unconfirmed))
			left := map[string]int{"committed": 0, "not committed": int(result.Unconfirmed)}[name]
			require.Equal(t, left, records(w))
		})
	}
}

// A batch claims expired records in the order of their ids, and a sweep goes through them in that of the table: where each
// would wait for the other it is the sweep that gives way. What was claimed stays.
func TestSweepGivesWay(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	claimed, deleted := 0, 0
	for n := range 30 {
		name := fmt.Sprintf("old%d-", n)
		recorded(w, name, 500, "2 hours")
		tx := w.Begin()
		claim := func(id int) {
			tag, err := tx.Exec(t.Context(), `UPDATE txidem_messages SET processed_at = now()
				WHERE message_id = $1::text AND processed_at < now() - interval '1 hour'`, fmt.Sprint(name, id))
			require.NoError(t, err)
			claimed += int(tag.RowsAffected())
		}
		claim(500)
		sweeping := sweepBeside(t.Context(), w.Guard, fixture.QuickSweep)
		for id := 499; id > 0; id -= rand.N(100) + 1 {
			claim(id)
		}
		require.NoError(t, tx.Commit(t.Context()))
		end := <-sweeping
		require.NoError(t, end.err)
		deleted += int(end.result.Deleted)
	}
	t.Logf("%d claimed, %d swept", claimed, deleted)
	require.Equal(t, claimed, records(w)-(30*500-claimed-deleted))
	require.Equal(t, claimed, w.Count(`SELECT count(*) FROM txidem_messages WHERE processed_at > now() - interval '1 hour'`))
}

// A sweep goes through all partitions, in which rows have the same places.
func TestSweepOfPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`CREATE TABLE parted (LIKE txidem_messages, PRIMARY KEY (message_id, consumer)) PARTITION BY HASH (message_id)`)
	for n := range 3 {
		w.Exec(fmt.Sprintf(`CREATE TABLE parted_%d PARTITION OF parted FOR VALUES WITH (MODULUS 3, REMAINDER %d)`, n, n))
	}
	for name, ago := range map[string]string{"old": "2 hours", "live": "1 minute"} {
		w.Exec(`INSERT INTO parted SELECT $1::text || n, $2::text, now() - $3::text::interval FROM generate_series(1, 30000) AS n`,
			name, fixture.Consumer, ago)
	}
	holder := w.Begin()
	_, err := holder.Exec(t.Context(), `UPDATE parted SET processed_at = now() WHERE message_id = 'old17'`)
	require.NoError(t, err)
	g := fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Table: "parted", Retention: time.Hour})
	result, err := g.Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	require.Equal(t, txidem.SweepResult{Deleted: 29_999}, result)
	require.NoError(t, holder.Commit(t.Context()))
	require.Equal(t, 30_000, w.Count(`SELECT count(*) FROM parted WHERE message_id LIKE 'live%'`))
}

// A Guard of database/sql sweeps as well.
func TestSweepByDatabaseSQL(t *testing.T) {
	t.Parallel()
	for driver, open := range fixture.SQLDrivers {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			recorded(w, "old", 5000, "2 hours")
			recorded(w, "live", 10, "1 minute")
			db := w.OpenSQL(func(t *testing.T, cfg *pgx.ConnConfig) *sql.DB {
				cfg.RuntimeParams["default_transaction_read_only"] = "on" // which pq does not get
				return open(t, cfg)
			})
			g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer, Retention: time.Hour})
			require.NoError(t, err)
			holder := w.Begin()
			_, err = holder.Exec(t.Context(), `UPDATE txidem_messages SET processed_at = now() WHERE message_id = 'old17'`)
			require.NoError(t, err)
			result, err := g.Sweep(t.Context(), fixture.QuickSweep)
			require.NoError(t, err)
			require.Equal(t, txidem.SweepResult{Deleted: 4999}, result)
			require.NoError(t, holder.Rollback(t.Context()))
			require.Equal(t, 11, records(w))
		})
	}
}

// A role is told which right it lacks.
func TestSweepWithoutTheRight(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.MigrateOwn()
	w.Exec(`INSERT INTO own.txidem_messages SELECT n, $1::text, now() - interval '2 hours' FROM generate_series(1, 9) AS n`,
		fixture.Consumer)
	holder := w.Begin()
	_, err := holder.Exec(t.Context(), `UPDATE own.txidem_messages SET processed_at = now() WHERE message_id = '7'`)
	require.NoError(t, err)
	for missing, rights := range map[string]string{
		"DELETE": "SELECT, INSERT, UPDATE", "UPDATE": "SELECT, INSERT, DELETE", "": "SELECT, DELETE, UPDATE",
	} {
		role := w.Role(strings.ToLower(missing), `GRANT USAGE ON SCHEMA own TO {role}`,
			`GRANT `+rights+` ON own.txidem_messages TO {role}`)
		g := fixture.NewGuard(t, w.DB.Pool(t, role), &txidem.Config{Consumer: fixture.Consumer, Schema: "own", Retention: time.Hour})
		_, err := g.Sweep(t.Context(), fixture.QuickSweep)
		if missing == "" {
			require.NoError(t, err)
			continue
		}
		fixture.RequireState(t, "42501", err)
		require.ErrorContains(t, err, "the sweeper, leases and results need UPDATE")
	}
	require.NoError(t, holder.Rollback(t.Context()))
}

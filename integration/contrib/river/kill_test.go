package river

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// Workers are killed with SIGKILL, and jobs outlast their deadline: each message charges once and has one receipt, each job
// is completed, and none is worked more often than River's schedule has it.
func TestKilledWorkers(t *testing.T) {
	t.Parallel()
	messages, copies, kills := need.Size(350, 1400), need.Size(150, 600), need.Size(6, 24) // 30 % are duplicates
	db := testdb.New(t)
	pool := db.Pool(t, func(c *pgxpool.Config) { c.MaxConns = 16 })
	leader, err := busyClient(pool, "nothing", river.FetchCooldownDefault) // maintains, so that no victim does
	require.NoError(t, err)
	require.NoError(t, leader.Start(context.Background())) // it ends with Stop
	_, err = leader.InsertMany(t.Context(), jobs(messages, copies))
	require.NoError(t, err)

	child.KillWorkers(t, 3, kills, 1500*time.Millisecond, envDSN+"="+db.DSN())
	require.NoError(t, leader.Stop(context.Background()))
	finish(t, pool)

	rescued := count(t, pool, `SELECT count(*) FROM river_job WHERE errors::text LIKE '%rescued%'`)
	require.NotZero(t, rescued, "no job was at work when its worker was killed")
	t.Logf("%d kills, %d jobs rescued, %d attempts failed, %d jobs snoozed", kills, rescued,
		count(t, pool, `SELECT sum(cardinality(errors)) FROM river_job`),
		count(t, pool, `SELECT count(*) FROM river_job WHERE metadata ? 'snoozes'`))
	require.Equal(t, messages+copies, count(t, pool, `SELECT count(*) FROM river_job WHERE kind = 'charge'`))
	for what, query := range map[string]string{
		"charges":            `SELECT count(*) FROM charges`,
		"messages charged":   `SELECT count(DISTINCT message) FROM charges`,
		"receipts sent":      `SELECT count(*) FROM river_job WHERE kind = 'receipt'`,
		"receipts printed":   `SELECT count(*) FROM receipts`,
		"charges on receipt": `SELECT count(DISTINCT charge) FROM receipts`,
	} {
		require.Equal(t, messages, count(t, pool, query), what)
	}
	requireSchedule(t, pool)
}

// jobs returns those for all messages and their copies, half of which come right behind their original.
func jobs(messages, copies int) []river.InsertManyParams {
	var all, late []river.InsertManyParams
	for n := range messages {
		job := river.InsertManyParams{Args: Charge{ID: fmt.Sprint("m", n), Cents: n}}
		all = append(all, job)
		switch {
		case n < copies/2:
			all = append(all, job)
		case n < copies:
			late = append(late, job)
		}
	}
	rand.Shuffle(len(late), func(i, k int) { late[i], late[k] = late[k], late[i] })
	return append(all, late...)
}

// finish has the remaining jobs done. A client rescues those that were left running when it becomes the leader, and after
// that every 30 seconds only: so there is a new one every three.
func finish(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	for range 40 {
		client, err := busyClient(pool, river.QueueDefault, 10*time.Millisecond)
		require.NoError(t, err)
		require.NoError(t, client.Start(context.Background())) // it ends with Stop
		done := false
		for until := time.Now().Add(3 * time.Second); !done && time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
			done = count(t, pool, `SELECT count(*) FROM river_job WHERE state <> 'completed'`) == 0
		}
		require.NoError(t, client.Stop(context.Background()))
		if done {
			return
		}
	}
	rows, err := pool.Query(t.Context(), `SELECT state::text || ' ' || count(*) FROM river_job GROUP BY state`)
	require.NoError(t, err)
	states, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.Fail(t, "jobs are left", "%v", states)
}

// requireSchedule looks that each call of a job was an attempt that River counted, or a snooze, and that no two came closer
// to each other than half a second, the least that Settle and River's policy let pass.
func requireSchedule(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	require.Zero(t, count(t, pool, `SELECT count(*) FROM river_job WHERE (SELECT count(*) FROM calls WHERE job = id)
		> attempt + coalesce((metadata->>'snoozes')::int, 0)`), "jobs with calls that nobody counted")
	require.Zero(t, count(t, pool, `SELECT count(*) FROM (
		SELECT began - lag(began) OVER (PARTITION BY job ORDER BY began) AS pause FROM calls) AS c
		WHERE pause < '500 ms'`), "calls right after each other")
}

func count(t *testing.T, pool *pgxpool.Pool, query string) int {
	t.Helper()
	var n int
	require.NoError(t, pool.QueryRow(t.Context(), query).Scan(&n))
	return n
}

package schema

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// Three replicas at once: each partition is made once and dropped once, and the reports add up to that.
func TestReplicasMaintainTogether(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day, fixture.Conns(6))
	reports := p.replicas(3, 40*day)
	created, dropped := addUp(reports)
	require.ElementsMatch(t, p.names(), created)
	require.Empty(t, dropped)
	before := p.names()
	for range 100 { // a replica that was in the way of another one leaves work to the next run
		_, more := addUp(p.replicas(3, 10*day-tolerance))
		dropped = append(dropped, more...)
		if len(dropped) == 30 {
			break
		}
	}
	require.ElementsMatch(t, before[:30], dropped)
	require.Equal(t, before[30:], p.names())
	require.Equal(t, len(p.names()), p.tables())
}

// replicas calls Maintain n times at once.
func (p partitions) replicas(n int, retention time.Duration) []migrations.MaintainReport {
	reports := make([]migrations.MaintainReport, n)
	errs := make([]error, n)
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { reports[i], errs[i] = migrations.Maintain(p.T.Context(), p.Pool, p.cfg, keeping(retention)) })
	}
	group.Wait()
	require.NoError(p.T, errors.Join(errs...))
	return reports
}

// sweepers sweep until ctx ends, and once more after that. What they report is added up by the func that is returned.
func (p partitions) sweepers(ctx context.Context, n int, retention time.Duration) (swept func() txidem.SweepResult) {
	guard := fixture.NewGuard(p.T, p.DB.Pool(p.T, fixture.Conns(int32(n)), killable), &txidem.Config{
		Consumer: fixture.Consumer, Table: "messages", Layout: txidem.LayoutPartitioned, Retention: retention,
	})
	var mu sync.Mutex
	var total txidem.SweepResult
	sweep := func(ctx context.Context) {
		result, _ := guard.Sweep(ctx, fixture.QuickSweep)
		mu.Lock()
		defer mu.Unlock()
		total.Deleted += result.Deleted
		total.Unconfirmed += result.Unconfirmed
	}
	var group sync.WaitGroup
	for range n {
		group.Go(func() {
			for ctx.Err() == nil {
				sweep(ctx)
			}
		})
	}
	return func() txidem.SweepResult {
		group.Wait()
		sweep(context.WithoutCancel(ctx))
		return total
	}
}

// killable names the sessions that are to be killed.
func killable(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["application_name"] = "replica" }

func addUp(reports []migrations.MaintainReport) (created, dropped []string) {
	for _, r := range reports {
		created = append(created, r.Created...)
		dropped = append(dropped, r.Dropped...)
	}
	return created, dropped
}

// Three replicas and eight sweepers at once, whose sessions are killed again and again: what is reported as dropped is gone,
// nothing is reported twice, and only a killed session can have removed something without a report. What lives stays, and
// deliveries find their partitions.
func TestReplicasAreKilled(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Day)
	p.maintain(30 * day)
	p.requireClaims(9*day, day, 0)
	before := p.names()
	p.Exec(`INSERT INTO messages (message_id, consumer, message_time, processed_at)
		SELECT 'old' || n, $1::text, now() - interval '8 days', now() - interval '1 year' FROM generate_series(1, 20000) AS n`, fixture.Consumer)
	ctx, cancel := context.WithCancel(t.Context())
	swept := p.sweepers(ctx, 8, 10*day-tolerance)
	var mu sync.Mutex
	var dropped []string
	var group sync.WaitGroup
	failed := 0
	for range 3 {
		pool := p.DB.Pool(t, fixture.Conns(1), killable)
		group.Go(func() {
			for ctx.Err() == nil {
				report, err := migrations.Maintain(t.Context(), pool, p.cfg, keeping(10*day-tolerance))
				mu.Lock()
				dropped = append(dropped, report.Dropped...)
				if err != nil {
					failed++
				}
				mu.Unlock()
			}
		})
	}
	kills := 0
	for p.tables() > len(before)-20 || kills < 20 {
		kills += p.Count(`SELECT count(pg_terminate_backend(pid)) FROM (SELECT pid FROM pg_stat_activity
			WHERE datname = current_database() AND application_name = 'replica' AND state <> 'idle'
			ORDER BY random() LIMIT 1) AS one`)
		time.Sleep(rand.N(100 * time.Millisecond)) // so that the kills come at any point
	}
	cancel()
	group.Wait()
	result := swept()
	require.LessOrEqual(t, result.Deleted, int64(20_000))
	require.GreaterOrEqual(t, result.Deleted+result.Unconfirmed, int64(20_000))
	require.Positive(t, failed, "somebody was hit")
	require.Equal(t, before[20:], p.names())
	require.Equal(t, len(before)-20, p.tables())
	require.Subset(t, before[:20], dropped)
	slices.Sort(dropped)
	require.Len(t, slices.Compact(slices.Clone(dropped)), len(dropped), "none is reported twice")
	require.GreaterOrEqual(t, len(dropped)+failed, 20, "what is not reported was lost with a session")
	require.Equal(t, 3, p.Count(`SELECT count(*) FROM messages`))
	p.requireClaims(9*day, 0, -14*day)
	p.DB.Invariant(t)
}

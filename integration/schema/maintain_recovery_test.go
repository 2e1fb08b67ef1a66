package schema

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
)

// advance moves the clock of startAtNoon ahead and stops it.
func (p partitions) advance(by time.Duration) {
	p.T.Helper()
	now := p.Count(`SELECT extract(epoch FROM now())::int8`)
	p.Exec(fmt.Sprintf(`CREATE OR REPLACE FUNCTION clock.now() RETURNS timestamptz STABLE RETURN to_timestamp(%d)`,
		now+int(by.Seconds())))
}

func TestMaintainFillsTheGapOfItsDowntime(t *testing.T) {
	t.Parallel()
	for name, retention := range map[string]time.Duration{"with a retention": 100 * day, "kept forever": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPartitions(t, migrations.Week)
			p.maintain(30 * day)
			require.NotEmpty(t, p.expire(day).Dropped)
			p.advance(60 * day)
			p.maintain(retention)
			for age := 60 * day; age >= 0; age -= 3 * day {
				p.requireClaims(age)
			}
			require.ErrorContains(t, p.claim(p.Pool, "m", fixture.Consumer, 80*day), "no partition", "a dropped range")
		})
	}
}

// A gap between two partitions can be a dropped range too.
func TestMaintainLeavesTheGapAfterAKeptPartition(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Week)
	p.maintain(40 * day)
	require.NoError(t, p.claim(p.Pool, "m", "unlisted consumer", 39*day))
	require.Len(t, p.expire(day).Kept, 1)
	require.Empty(t, p.maintain(0).Created)
	require.Empty(t, p.maintain(60*day).Created)
}

func TestMaintainerDiscardsStandbyConnections(t *testing.T) {
	t.Parallel()
	p := newPartitions(t, migrations.Month)
	standby := fixture.StandbyPool(t).Config().ConnConfig
	var corrected atomic.Bool
	p.Pool = p.DB.Pool(t, fixture.Conns(4), func(c *pgxpool.Config) {
		c.BeforeConnect = func(_ context.Context, target *pgx.ConnConfig) error {
			if !corrected.Load() {
				*target = *standby.Copy()
			}
			return nil
		}
	})
	_, err := migrations.Maintain(t.Context(), p.Pool, p.cfg, keeping(day))
	require.ErrorContains(t, err, "connect to the primary")
	p.FillPool()
	corrected.Store(true)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err = migrations.RunMaintainer(ctx, p.Pool, p.cfg, time.Hour, migrations.MaintainOptions{
		Observe: func(report migrations.MaintainReport, err error) {
			require.NoError(t, err)
			require.NotEmpty(t, report.Created)
			stop()
		},
	})
	require.ErrorIs(t, err, context.Canceled)
}

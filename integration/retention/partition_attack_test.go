package retention

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// A too old message that is to run all the same, and whose partition is gone, is not redelivered for ever.
func TestRunTooOldWithoutPartition(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now().AddDate(0, -2, 0)), fixture.Expiring, runTooOld)
	for range 2 {
		_, err := w.Process("m")
		t.Log(err, txidem.Settle(err, 1))
		_, err = migrations.Maintain(t.Context(), w.Pool, fixture.ByMonth, migrations.MaintainOptions{
			Retention: map[string]time.Duration{fixture.Consumer: fixture.Retention},
		})
		require.NoError(t, err)
	}
	_, err := w.Process("m")
	require.NotEqual(t, txidem.Redeliver, txidem.Settle(err, 1).Action)
}

// Remember records a message that was processed, however old it is.
func TestRememberInPartitions(t *testing.T) {
	t.Parallel()
	for name, changes := range map[string][]any{
		"plain":      {fixture.MadeAt(time.Now().Add(-2 * fixture.Retention)), fixture.Expiring},
		"partitions": {fixture.PartitionedTable, fixture.PartitionedGuard(time.Now().Add(-2 * fixture.Retention)), fixture.Expiring},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, changes...)
			require.NoError(t, w.Guard.Remember(t.Context(), "m"))
			require.NoError(t, w.Guard.Remember(t.Context(), "m"))
			w.Age(2 * fixture.Retention)
			require.NoError(t, w.Guard.Remember(t.Context(), "m"), "its record has expired")
		})
	}
}

// Forgetting an unknown id is no error, as Store says.
func TestForgetUnknownInPartitions(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now().AddDate(-1, 0, 0)), fixture.Expiring)
	require.NoError(t, w.Guard.Forget(t.Context(), "m"))
}

// Check and Move understand the catalogue whatever the session's time zone and date style are.
func TestDateStyles(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	id := uuidV7(time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -9).Add(time.Minute), 1)
	w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now())`, id, fixture.Consumer)
	for _, style := range []string{"ISO, MDY", "SQL, DMY", "Postgres, MDY", "German"} {
		for _, zone := range []string{"UTC", "Asia/Jakarta", "Asia/Shanghai", "Asia/Kolkata", "America/Sao_Paulo", "Africa/Johannesburg", "Pacific/Guam"} {
			g := fixture.NewGuard(t, w.DB.Pool(t, fixture.Conns(1), func(c *pgxpool.Config) {
				c.ConnConfig.RuntimeParams["datestyle"], c.ConnConfig.RuntimeParams["timezone"] = style, zone
			}), &cfg)
			if err := g.Check(t.Context()); err != nil && !strings.Contains(err.Error(), "fsync") {
				t.Errorf("%s %s: check: %v", style, zone, err)
			}
			result, err := g.Move(t.Context(), txidem.MoveOptions{})
			if err != nil || result.Left > 0 {
				t.Errorf("%s %s: move: %+v %v", style, zone, result, err)
			}
		}
	}
}

// The longest retention drops no partition.
func TestMaintainLongestRetention(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.PartitionedTable, fixture.PartitionedGuard(time.Now()))
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	report, err := migrations.Maintain(t.Context(), w.Pool, fixture.ByMonth, migrations.MaintainOptions{
		Retention: map[string]time.Duration{fixture.Consumer: math.MaxInt64},
	})
	t.Log(report, err)
	require.NoError(t, err)
	require.Empty(t, report.Dropped)
	w.RequireOutcome(txidem.Duplicate, "m", w.OK)
}

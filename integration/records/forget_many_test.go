package records

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// forgetLayouts are the tables that ForgetMany works on. The configuration is applied to the guard under test.
var forgetLayouts = map[string]struct {
	table  *migrations.Config
	config txidem.Config
}{
	"plain":      {},
	"BabelQueue": {&migrations.Config{BabelQueue: true}, txidem.Config{Layout: txidem.LayoutBabelQueue}},
	"partitioned": {
		&migrations.Config{Table: "parts", PartitionBy: migrations.Month},
		txidem.Config{Table: "parts", Layout: txidem.LayoutPartitioned},
	},
	"from BabelQueue": {&migrations.Config{BabelQueue: true}, txidem.Config{Former: "babelqueue_idempotency"}},
	"into partitions": {
		&migrations.Config{Table: "parts", PartitionBy: migrations.Month},
		txidem.Config{Table: "parts", Layout: txidem.LayoutPartitioned, Former: "txidem_messages"},
	},
}

func inForgetLayouts(t *testing.T, test func(t *testing.T, w *fixture.World, config txidem.Config)) {
	t.Helper()
	now := time.Now()
	for name, layout := range forgetLayouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t, fixture.Conns(6))
			_, err := migrations.Apply(t.Context(), w.Pool, layout.table)
			require.NoError(t, err)
			config := layout.config
			if config.Layout == txidem.LayoutPartitioned {
				_, err = migrations.Maintain(t.Context(), w.Pool, layout.table, migrations.MaintainOptions{})
				require.NoError(t, err)
			}
			config.Consumer, config.InFlightWait = fixture.Consumer, time.Minute
			config.MessageTime = func(id string) (time.Time, bool) {
				if id == "no partition" {
					return now.AddDate(-1, 0, 0), true
				}
				return now.Add(-time.Duration(len(id)) * time.Hour), true
			}
			w.Guard = fixture.NewGuard(t, w.Pool, &config)
			test(t, w, config)
		})
	}
}

// forgetEach returns the ids that were removed and skipped, and asserts that each id is reported once.
func forgetEach(t *testing.T, g *txidem.Guard, ids []string, o txidem.ForgetOptions) (removed, skipped []string) {
	t.Helper()
	reports := make([]int, len(ids))
	require.NoError(t, g.ForgetEach(t.Context(), ids, o, func(r txidem.ForgetResult) {
		reports[r.Index]++
		if r.Removed {
			removed = append(removed, ids[r.Index])
		}
		if errors.Is(r.InFlight, txidem.ErrInFlight) {
			skipped = append(skipped, ids[r.Index])
		}
	}))
	require.Equal(t, slices.Repeat([]int{1}, len(ids)), reports)
	return removed, skipped
}

func TestForgetEachWithEveryDriver(t *testing.T) {
	t.Parallel()
	recorded := []string{"a", "NULL", `q"uo\te`, "{b,c}", " é\n", "it's $1"}
	ids := slices.Concat(recorded, []string{"", "a", "unknown", "no partition"})
	inForgetLayouts(t, func(t *testing.T, w *fixture.World, config txidem.Config) {
		guards := map[string]*txidem.Guard{}
		for _, mode := range fixture.ExecModes {
			guards[mode.String()] = fixture.NewGuard(t, w.DB.Pool(t, fixture.ExecMode(mode)), &config)
		}
		for name, open := range fixture.SQLDrivers {
			g, err := txidem.NewSQL(w.OpenSQL(open), &config)
			require.NoError(t, err)
			guards[name] = g
		}
		w.RequireOutcome(txidem.Processed, "b", w.OK)
		for name, g := range guards {
			w.DeliverBatch(w.InsertAll, recorded)
			for _, dryRun := range []bool{true, false} {
				removed, skipped := forgetEach(t, g, ids, txidem.ForgetOptions{DryRun: dryRun})
				require.ElementsMatch(t, recorded, removed, name)
				require.Empty(t, skipped, name)
			}
		}
		require.Equal(t, 1+len(guards)*len(recorded), w.Count(`SELECT count(*) FROM biz`), "each forgotten message ran again")
		w.RequireSeen(true, "b")
		w.RequireSeen(false, "unknown")
	})
}

// While ForgetMany waits for one message, the others in its batch are not locked.
func TestForgetManyWaitsForAClaim(t *testing.T) {
	t.Parallel()
	inForgetLayouts(t, func(t *testing.T, w *fixture.World, _ txidem.Config) {
		w.DeliverBatch(w.InsertAll, []string{"a", "b", "y", "z"})
		holder := w.Hold(w.Guard, "m")
		removed := make(chan int64, 1)
		go func() {
			n, err := w.Guard.ForgetMany(t.Context(), []string{"z", "y", "m", "b", "a"})
			assert.NoError(t, err)
			removed <- n
		}()
		w.WaitFor(`SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock' AND query NOT LIKE '%AS given%')`)
		w.RequireOutcome(txidem.Processed, "a", w.OK)
		w.RequireOutcome(txidem.Duplicate, "z", w.OK)
		holder.End(nil)
		require.EqualValues(t, 5, <-removed)
		w.RequireSeen(false, "m")
		w.RequireSeen(true, "a")
	})
}

func TestForgetEachLeavesLeasesAndOtherConsumers(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`INSERT INTO txidem_messages (message_id, consumer, processed_at, lease_until) VALUES ('a', 'ledger', now(), NULL),
		('a', 'email', now(), NULL), ('leased', 'ledger', NULL, now() + '1 hour'), ('lapsed', 'ledger', NULL, now() - interval '1 hour')`)
	for _, dryRun := range []bool{true, false} {
		removed, skipped := forgetEach(t, w.Guard, []string{"a", "leased", "lapsed"}, txidem.ForgetOptions{DryRun: dryRun})
		require.Equal(t, []string{"a"}, removed)
		require.Equal(t, []string{"leased"}, skipped)
	}
	require.Equal(t, 2, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id = 'leased' OR consumer = 'email'`))
}

func TestForgetManyStopsAtAnInvalidID(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.DeliverBatch(w.InsertAll, []string{"a", "b", "c"})
	removed, err := w.Guard.ForgetMany(t.Context(), []string{"c", "b", "\x00", "a"})
	require.ErrorIs(t, err, txidem.ErrInvalidID)
	require.EqualValues(t, 2, removed)
	w.RequireSeen(true, "a")
}

// On a partitioned table, the same id with another time is another message.
func TestForgetManyMatchesIDAndTime(t *testing.T) {
	t.Parallel()
	times := map[string]time.Time{"a": time.Now().Add(-time.Hour), "b": time.Now()}
	w := fixture.New(t, fixture.PartitionedTable, func(c *txidem.Config) {
		c.Layout, c.MessageTime = txidem.LayoutPartitioned, func(id string) (time.Time, bool) { return times[id], true }
	})
	w.Exec(`INSERT INTO txidem_messages VALUES ('a', 'ledger', $1, now()), ('b', 'ledger', $1, now())`, times["b"])
	removed, _ := forgetEach(t, w.Guard, []string{"a", "b"}, txidem.ForgetOptions{})
	require.Equal(t, []string{"b"}, removed)
	require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages`))
}

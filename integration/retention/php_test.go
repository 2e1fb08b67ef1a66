package retention

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// leavingPHP creates a table like that of PdoStore in BabelQueue's PHP SDK, and returns the configuration for the move.
func leavingPHP(w *fixture.World) txidem.Config {
	w.T.Helper()
	w.Exec(`CREATE TABLE bq_idempotency (message_id varchar(255) PRIMARY KEY, state varchar(16) NOT NULL, expires_at bigint)`)
	return txidem.Config{Consumer: fixture.Consumer, Former: "bq_idempotency", Retention: fixture.Retention}
}

func phpCompletes(w *fixture.World, id string) {
	w.T.Helper()
	w.Exec(`INSERT INTO bq_idempotency VALUES ($1::text, 'seen', NULL)
		ON CONFLICT (message_id) DO UPDATE SET state = 'seen', expires_at = NULL`, id)
}

func phpClaims(w *fixture.World, id string, ttl time.Duration) {
	w.T.Helper()
	w.Exec(`INSERT INTO bq_idempotency VALUES ($1::text, 'claimed', $2::int8)`, id, time.Now().Add(ttl).Unix())
}

func phpHasSeen(w *fixture.World, id string) bool {
	w.T.Helper()
	return w.Count(`SELECT count(*) FROM bq_idempotency WHERE message_id = $1::text AND state = 'seen' AND expires_at IS NULL`, id) == 1
}

func TestPHPTableAsFormer(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode, fixture.Conns(1))
		cfg := leavingPHP(w)
		for name, deliver := range withSeenSet() {
			g := fixture.NewGuard(t, w.Pool, &cfg)
			expect := func(id string, outcomes ...txidem.Outcome) {
				for _, want := range outcomes {
					got, err := deliver(t.Context(), g, w.Pool, id)
					require.NoError(t, err, id)
					require.Equal(t, want, got, id)
				}
			}
			phpCompletes(w, name+" done")
			expect(name+" done", txidem.Duplicate)
			require.NoError(t, g.Forget(t.Context(), name+" done"))

			phpClaims(w, name+" active", time.Hour)
			_, err := deliver(t.Context(), g, w.Pool, name+" active")
			require.ErrorIs(t, err, txidem.ErrInFlight, name)
			require.ErrorIs(t, g.Forget(t.Context(), name+" active"), txidem.ErrInFlight)

			// varchar(255) rejects the first id, and would silently cut the second to the longest id that fits.
			longest := name + strings.Repeat("é", 255-len(name))
			expect(longest+"x", txidem.Processed, txidem.Duplicate)
			expect(longest+" ", txidem.Processed, txidem.Duplicate)

			phpClaims(w, name+" lapsed", -time.Hour)
			for _, id := range []string{name + " new", name + " done", name + " lapsed", longest} {
				expect(id, txidem.Processed, txidem.Duplicate)
				require.True(t, phpHasSeen(w, id), id)
			}
		}
	})
}

func TestPHPTableImport(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := leavingPHP(w)
	phpCompletes(w, "done")
	phpClaims(w, "active", time.Hour)
	phpClaims(w, "lapsed", -time.Hour)
	phpCompletes(w, "forgotten")
	removed, err := fixture.NewGuard(t, w.Pool, &cfg).ForgetMany(t.Context(), []string{"forgotten", "unknown", "active"})
	require.ErrorIs(t, err, txidem.ErrInFlight)
	require.EqualValues(t, 1, removed)
	requireMove(w, cfg, txidem.MoveResult{Copied: 1, Left: 1})
	own := storeNew(t, fixture.NewGuard(t, w.Pool, &cfg))
	phpCompletes(w, "active")
	w.Exec(`ALTER TABLE bq_idempotency RENAME TO "it's {table}\"`)
	cfg.Former = `it's {table}\`

	db := stdlib.OpenDBFromPool(w.Pool)
	defer func() { require.NoError(t, db.Close()) }()
	overSQL, err := txidem.NewSQL(db, &cfg)
	require.NoError(t, err)
	seen, err := overSQL.Seen(t.Context(), "active")
	require.NoError(t, err)
	require.True(t, seen)
	requireMove(w, cfg, txidem.MoveResult{Copied: 1})

	cfg.Former = ""
	g := fixture.NewGuard(t, w.Pool, &cfg)
	requireStored(t, g, own)
	w.Age(365 * oneDay)
	requireDelivery(t, txidem.Duplicate, g, "done")
	requireDelivery(t, txidem.Duplicate, g, "active")
	requireDelivery(t, txidem.Processed, g, "lapsed")
}

func TestCheckRecognizesPHPTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := leavingPHP(w)
	check := func(cfg txidem.Config) error { return fixture.NewGuard(t, w.Pool, &cfg).Check(t.Context()) }
	require.NoError(t, check(cfg))
	fixture.RequireFound(t, check(txidem.Config{Consumer: "c", Layout: txidem.LayoutBabelQueue, Table: cfg.Former}), []string{"PHP"})
	fixture.RequireFound(t, check(txidem.Config{Consumer: "c", Layout: txidem.LayoutBabelQueue}), []string{"PHP"})
	partitioned := newTable(w)
	partitioned.Former = cfg.Former
	require.ErrorContains(t, check(partitioned), "LayoutPartitioned takes over from a plain txidem table")
	cfg.Former = "biz"
	fixture.RequireFound(t, check(cfg), []string{"has the wrong columns"})
}

// Imported records that never expire are dated 9999. Resolving the COMMIT must not take the replay's record for that one.
func TestReplayOfImportedRecordWithLostCommit(t *testing.T) {
	t.Parallel()
	w, _, _ := leavingBabelQueue(t)
	cfg := leavingPHP(w)
	phpCompletes(w, "bq_idempotency")
	w.Exec(`INSERT INTO babelqueue_idempotency VALUES ('babelqueue_idempotency', now(), NULL)`)
	for _, cfg.Former = range []string{"babelqueue_idempotency", "bq_idempotency"} {
		requireMove(w, cfg, txidem.MoveResult{Copied: 1})
		cutter := w.ThroughProxy(cfg, pgproxy.ToClient)
		for range 2 {
			calls := 0
			_, err := cutter.Guard.Replay(t.Context(), cfg.Former, func(context.Context, pgx.Tx) error {
				calls++
				cutter.Armed.Store(calls == 1)
				return nil
			})
			require.NoError(t, err)
			require.Equal(t, 1, calls, "handler calls with %s", cfg.Former)
		}
	}
}

package deadletters

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func oneConnection(c *pgxpool.Config) { c.MaxConns = 1 }

// exercise takes letters through every statement of the Store.
func exercise(t *testing.T, w *world) {
	t.Helper()
	require.NoError(t, w.store.Check(t.Context()))
	w.put(letter(1), letter(2), letter(3), letter(4), letter(5))
	book, postponed := w.book(), false
	require.NoError(t, book(t.Context(), letter(2)))
	run(t, w.newStore(deadletter.Config{Consumer: "ledger", Lease: 30 * time.Millisecond}), func(ctx context.Context, l deadletter.Letter) error {
		switch {
		case l.MessageID == "m3":
			return errors.New("still broken")
		case l.MessageID == "m4" && !postponed:
			postponed = true
			return txidem.Unavailable(errors.New("provider is down"))
		default:
			return book(ctx, l)
		}
	})
	assert.EqualValues(t, 4, w.retry(deadletter.Filter{
		IDs: []int64{1, 2, 3, 4, 5}, MessageIDs: []string{"m1", "m2", "m3", "m4"}, Source: source, Cause: txidem.CauseExhausted,
		Error: "frozen", Since: time.Now().Add(-time.Hour), Before: time.Now().Add(time.Hour),
	}))
	w.awaitNoneMarked()
	w.requireEffects(3)
	assert.Equal(t, []string{"m3", "m5"}, messageIDs(w.list(all)))
	groups, err := w.store.Groups(t.Context(), all)
	require.NoError(t, err)
	assert.Len(t, groups, 2)
	n, err := w.store.Discard(t.Context(), all)
	require.NoError(t, err)
	assert.EqualValues(t, 2, n)
}

func TestPoolOfOneConnection(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) { exercise(t, newWorld(t, mode, oneConnection)) })
}

// The pooler has one server connection and resets it after every transaction, so no session state can survive.
func TestPgBouncerInTransactionMode(t *testing.T) {
	t.Parallel()
	modes := []pgx.QueryExecMode{pgx.QueryExecModeCacheDescribe, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol}
	fixture.InModes(t, modes, func(t *testing.T, mode func(*pgxpool.Config)) {
		db := testdb.New(t)
		bouncer := pgbouncer.Start(t, db.DSN(), "default_pool_size = 1", "server_reset_query_always = 1")
		exercise(t, worldOn(t, db, db.Pool(t, mode, func(c *pgxpool.Config) { bouncer.Through(c.ConnConfig) })))
	})
}

func TestUnusualSessionSettings(t *testing.T) {
	t.Parallel()
	db := newWorld(t).DB
	exercise(t, worldOn(t, db, db.Pool(t, fixture.ExecMode(pgx.QueryExecModeExec), func(c *pgxpool.Config) {
		c.ConnConfig.RuntimeParams["bytea_output"] = "escape"
		c.ConnConfig.RuntimeParams["DateStyle"] = "German"
		c.ConnConfig.RuntimeParams["default_transaction_isolation"] = "serializable"
		c.ConnConfig.RuntimeParams["client_min_messages"] = "debug5"
	})))
}

// settingsProbe collects the settings within the Store's transactions, where no handler runs.
type settingsProbe struct{ found map[string]bool }

func (p *settingsProbe) TraceQueryStart(ctx context.Context, conn *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	if conn.PgConn().TxStatus() == 'T' {
		const query = `SELECT current_setting('plan_cache_mode') || ' ' || current_setting('idle_in_transaction_session_timeout')`
		if result := conn.PgConn().ExecParams(ctx, query, nil, nil, nil, nil).Read(); result.Err == nil {
			p.found[string(result.Rows[0][0])] = true
		}
	}
	return ctx
}

func (*settingsProbe) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// A plan cached while the table was empty makes Retry quadratic, and a frozen process would keep its row locks.
func TestTransactionsReplanAndLimitIdleTime(t *testing.T) {
	t.Parallel()
	probe := &settingsProbe{}
	w := newWorld(t, oneConnection, func(c *pgxpool.Config) { c.ConnConfig.Tracer, probe.found = probe, map[string]bool{} })
	clear(probe.found)
	w.retry(all)
	w.list(all)
	assert.Equal(t, map[string]bool{"force_custom_plan 30s": true}, probe.found)
}

// With one connection, the first process cannot renew its lease, and a second takes the letter while the handler runs.
func TestLostLeaseDoesNotDoubleTheEffect(t *testing.T) {
	t.Parallel()
	second := newWorld(t)
	first := worldOn(t, second.DB, second.Pool(t, oneConnection))
	first.put(letter(1))
	first.retry(all)
	entered, leave := make(chan struct{}), make(chan struct{})
	run(t, first.newStore(deadletter.Config{Consumer: "ledger", Lease: 30 * time.Millisecond}),
		func(ctx context.Context, l deadletter.Letter) error {
			_, err := first.guard.Process(ctx, l.MessageID, func(ctx context.Context, tx pgx.Tx) error {
				close(entered)
				<-leave
				_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, l.MessageID)
				return err
			})
			return err
		})
	<-entered
	run(t, second.store, second.book())
	second.until("the second process waits for the claim",
		`SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid')`)
	close(leave)
	second.awaitNoneMarked()
	second.requireEffects(1)
	assert.Empty(t, second.list(all))
}

// Package deadletters tests package deadletter and its migration.
package deadletters

import (
	"cmp"
	"context"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Setup: testdb.Migrated(`CREATE TABLE effects (id text NOT NULL)`)})
}

const source = "charges"

var (
	withDeadLetters = &migrations.Config{DeadLetters: true}
	all             = deadletter.Filter{}
)

type handler = func(context.Context, deadletter.Letter) error

// world is a database with the dead-letter table, and the store and the guard of the consumer "ledger".
type world struct {
	*testdb.DB
	t     *testing.T
	pool  *pgxpool.Pool
	store *deadletter.Store
	guard *txidem.Guard
}

func newWorld(t *testing.T, changes ...func(*pgxpool.Config)) *world {
	t.Helper()
	db := testdb.New(t)
	return worldOn(t, db, db.Pool(t, changes...))
}

func worldOn(t *testing.T, db *testdb.DB, pool *pgxpool.Pool) *world {
	t.Helper()
	w := &world{DB: db, t: t, pool: pool}
	_, err := migrations.Apply(t.Context(), pool, withDeadLetters)
	require.NoError(t, err)
	w.store = w.newStore(deadletter.Config{Consumer: "ledger"})
	w.guard, err = txidem.New(pool, &txidem.Config{Consumer: "ledger"})
	require.NoError(t, err)
	return w
}

func (w *world) newStore(cfg deadletter.Config) *deadletter.Store {
	w.t.Helper()
	cfg.PollInterval, cfg.Logger = cmp.Or(cfg.PollInterval, 10*time.Millisecond), cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	store, err := deadletter.New(w.pool, &cfg)
	require.NoError(w.t, err)
	return store
}

// letter returns a letter whose body is its message id.
func letter(n int) deadletter.Letter {
	id := "m" + strconv.Itoa(n)
	return deadletter.Letter{
		Source: source, Ref: strconv.Itoa(n), MessageID: id, Body: []byte(id),
		Cause: txidem.CauseExhausted, Error: "account " + id + " is frozen", Attempts: 3,
	}
}

func (w *world) put(letters ...deadletter.Letter) {
	w.t.Helper()
	for _, l := range letters {
		require.NoError(w.t, w.store.Put(w.t.Context(), l))
	}
}

func (w *world) list(f deadletter.Filter) []deadletter.Letter {
	w.t.Helper()
	letters, err := w.store.List(w.t.Context(), f)
	require.NoError(w.t, err)
	return letters
}

func (w *world) only() deadletter.Letter {
	w.t.Helper()
	letters := w.list(all)
	require.Len(w.t, letters, 1)
	return letters[0]
}

func (w *world) retry(f deadletter.Filter) int64 {
	w.t.Helper()
	n, err := w.store.Retry(w.t.Context(), f)
	require.NoError(w.t, err)
	return n
}

func (w *world) exec(sql string) {
	w.t.Helper()
	_, err := w.pool.Exec(w.t.Context(), sql)
	require.NoError(w.t, err)
}

func (w *world) until(what, condition string) {
	w.t.Helper()
	await.Until(w.t, what, func() bool { return w.Holds(w.t, condition) })
}

func (w *world) awaitNoneMarked() {
	w.t.Helper()
	w.until("no letter is marked", `SELECT NOT EXISTS (SELECT FROM txidem_dead_letters WHERE retry_at IS NOT NULL)`)
}

// book is the consumer's handler: it inserts the body into effects.
func (w *world) book() handler {
	return txidem.Wrap(w.guard, func(l deadletter.Letter) string { return string(l.Body) },
		func(ctx context.Context, tx pgx.Tx, l deadletter.Letter) error {
			_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, string(l.Body))
			return err
		})
}

func (w *world) requireEffects(n int) {
	w.t.Helper()
	require.True(w.t, w.Holds(w.t, `SELECT count(*) = $1 AND count(DISTINCT id) = $1 FROM effects`, n), "want %d effects", n)
}

// run calls Run until stop is called or the test ends.
func run(t *testing.T, store *deadletter.Store, handle handler) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(t, store.Run(ctx, source, handle)) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func messageIDs(letters []deadletter.Letter) (ids []string) {
	for _, l := range letters {
		ids = append(ids, l.MessageID)
	}
	return ids
}

package otel

import (
	"context"
	"errors"
	"log"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// countInterval is also the timeout of a count.
const countInterval = 300 * time.Millisecond

// letterTable is a database with the dead-letter table. Its stores share a pool of one connection.
type letterTable struct {
	*testdb.DB
	t           *testing.T
	pool, admin *pgxpool.Pool
}

func newLetterTable(t *testing.T) *letterTable {
	t.Helper()
	db := testdb.New(t)
	l := &letterTable{DB: db, t: t, pool: db.Pool(t, fixture.Conns(1)), admin: db.Pool(t)}
	require.NoError(t, fixture.ErrorOf(migrations.Apply(t.Context(), l.admin, &migrations.Config{DeadLetters: true})))
	return l
}

// store returns a consumer's store, or that of all consumers for "".
func (l *letterTable) store(consumer string) *deadletter.Store {
	l.t.Helper()
	store, err := deadletter.New(l.pool, &deadletter.Config{Consumer: consumer, AllConsumers: consumer == ""})
	require.NoError(l.t, err)
	return store
}

func (l *letterTable) put(consumer, source string, refs ...string) {
	l.t.Helper()
	for _, ref := range refs {
		require.NoError(l.t, l.store(consumer).Put(l.t.Context(), deadletter.Letter{Source: source, Ref: ref}))
	}
}

func (l *letterTable) exec(sql string) {
	l.t.Helper()
	require.NoError(l.t, fixture.ErrorOf(l.admin.Exec(l.t.Context(), sql)))
}

// watch calls WatchDeadLetters until stop is called or the test ends.
func watch(t *testing.T, telemetry *txidemotel.Telemetry, store *deadletter.Store, interval time.Duration) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(t, telemetry.WatchDeadLetters(ctx, store, interval)) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// gauges holds the dead-letter samples of one scrape by their short names, such as "stored ledger charges".
type gauges map[string]float64

var letterSample = regexp.MustCompile(`(?m)^txidem_dead_letters_(\w+){.*?(?:txidem_consumer="(.*)",txidem_source="(.*)")?} (\S+)$`)

func gaugesOf(t *testing.T, h http.Handler) gauges {
	t.Helper()
	found := gauges{}
	for _, sample := range letterSample.FindAllStringSubmatch(scrape(h), -1) {
		name := sample[1]
		if sample[2] != "" {
			name += " " + sample[2] + " " + sample[3]
		}
		value, err := strconv.ParseFloat(sample[4], 64)
		require.NoError(t, err)
		found[name] = value
	}
	return found
}

// awaitGauge returns the first scrape in which a sample has the value.
func awaitGauge(t *testing.T, h http.Handler, name string, want float64) (g gauges) {
	t.Helper()
	await.Until(t, name+" is "+strconv.FormatFloat(want, 'f', -1, 64), func() bool {
		g = gaugesOf(t, h)
		value, found := g[name]
		return found && value == want
	})
	return g
}

func TestStoredLettersReadZeroOnceGone(t *testing.T) {
	t.Parallel()
	telemetry, metrics := scraped(t)
	table := newLetterTable(t)
	table.put(consumer, "charges", "old", "new")
	table.put(consumer, "refunds", "future")
	table.put("mailer", "charges", "new")
	table.exec(`UPDATE txidem_dead_letters SET failed_at = now() - interval '1 day' WHERE ref = 'old';
		UPDATE txidem_dead_letters SET failed_at = now() + interval '1 day' WHERE ref = 'future'`)
	stop := watch(t, telemetry, table.store(""), countInterval)

	g := awaitGauge(t, metrics, "stored ledger charges", 2)
	assert.Subset(t, g, gauges{"stored ledger refunds": 1, "oldest_age_seconds ledger refunds": 0, "stored mailer charges": 1})
	assert.InDelta(t, 86400, g["oldest_age_seconds ledger charges"], await.Limit.Seconds())
	requireDocumented(t, metrics)

	require.NoError(t, fixture.ErrorOf(table.store(consumer).Discard(t.Context(), deadletter.Filter{})))
	emptied := awaitGauge(t, metrics, "stored ledger charges", 0)
	assert.Subset(t, emptied, gauges{"oldest_age_seconds ledger charges": 0, "stored ledger refunds": 0, "stored mailer charges": 1})

	stop()
	assert.Empty(t, gaugesOf(t, metrics))
}

func TestScrapesDoNotCount(t *testing.T) {
	t.Parallel()
	telemetry, metrics := scraped(t)
	table := newLetterTable(t)
	table.put(consumer, "charges", "1")
	table.put("mailer", "charges", "1")
	watch(t, telemetry, table.store(consumer), time.Hour)
	first := awaitGauge(t, metrics, "stored ledger charges", 1)
	assert.NotContains(t, first, "stored mailer charges")

	acquired := table.pool.Stat().AcquireCount()
	const age = "oldest_age_seconds ledger charges"
	await.Until(t, "the age grows", func() bool { return gaugesOf(t, metrics)[age] > first[age] })
	assert.Equal(t, acquired, table.pool.Stat().AcquireCount())
}

// It is not parallel, because the error handler is global.
func TestFailedCountIsNotZero(t *testing.T) {
	telemetry, metrics := scraped(t)
	table := newLetterTable(t)
	missing := make(chan error, 1)
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if errors.Is(err, deadletter.ErrNoTable) && len(missing) == 0 {
			missing <- err
		}
	}))
	t.Cleanup(func() { otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { log.Print(err) })) })
	table.put(consumer, "charges", "1")
	watch(t, telemetry, table.store(consumer), countInterval)
	awaitGauge(t, metrics, "stored ledger charges", 1)

	table.exec(`ALTER TABLE txidem_dead_letters RENAME TO hidden`)
	assert.ErrorContains(t, await.Receive(t, "the error", missing), "the dead-letter gauges are not reported")
	assert.Equal(t, gauges{"count_failed": 1}, awaitGauge(t, metrics, "count_failed", 1))

	table.exec(`ALTER TABLE hidden RENAME TO txidem_dead_letters`)
	assert.Subset(t, awaitGauge(t, metrics, "count_failed", 0), gauges{"stored ledger charges": 1})
}

// A count that hangs gives the pool's only connection back, and does not hold up the other metrics.
func TestBlockedCountTimesOut(t *testing.T) {
	t.Parallel()
	telemetry, metrics := scraped(t)
	table := newLetterTable(t)
	table.put(consumer, "charges", "1")
	watch(t, telemetry, table.store(consumer), countInterval)
	awaitGauge(t, metrics, "stored ledger charges", 1)

	lock, err := table.admin.Begin(t.Context())
	require.NoError(t, err)
	defer lock.Rollback(t.Context()) //nolint:errcheck // it only holds the lock
	require.NoError(t, fixture.ErrorOf(lock.Exec(t.Context(), `LOCK txidem_dead_letters`)))
	assert.Equal(t, gauges{"count_failed": 1}, awaitGauge(t, metrics, "count_failed", 1))
	await.Until(t, "the server has canceled the count", func() bool {
		return table.Holds(t, `SELECT NOT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock')`)
	})

	guard := fixture.NewGuard(t, table.pool, &txidem.Config{Consumer: consumer, Observer: telemetry.Observer})
	require.NoError(t, fixture.ErrorOf(guard.Process(t.Context(), "m", new(shop).charge)))
	assert.Contains(t, scrape(metrics), "txidem_delivery_duration_seconds_count")
}

func TestWatchRejectsBadArguments(t *testing.T) {
	t.Parallel()
	telemetry, _ := scraped(t)
	assert.ErrorContains(t, telemetry.WatchDeadLetters(t.Context(), nil, time.Minute), "needs a store")
	assert.ErrorContains(t, telemetry.WatchDeadLetters(t.Context(), &deadletter.Store{}, 0), "must be positive")
}

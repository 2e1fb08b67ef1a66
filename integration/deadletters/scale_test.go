package deadletters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// fill adds n letters with bodies of 192 bytes.
func fill(tb testing.TB, pool *pgxpool.Pool, consumer string, n int) {
	tb.Helper()
	_, err := pool.Exec(tb.Context(), `INSERT INTO txidem_dead_letters
		(consumer, source, message_id, cause, error, error_pattern, attempts, digest, size, ref, headers, properties, body)
		SELECT $1::text, $2, 'f' || i, 'exhausted', 'account ' || i || ' is frozen', 'account # is frozen', 3, sha256(($1::text || i)::bytea), 192,
			i::text::bytea, '{}', '{}', repeat(md5(i::text), 6)::bytea
		FROM generate_series(1, $3::int) AS i`, consumer, source, n)
	require.NoError(tb, err)
}

// filledPool has n letters: half of another consumer, which are all marked, and then half of "ledger".
func filledPool(tb testing.TB, n int) *pgxpool.Pool {
	tb.Helper()
	pool := testdb.New(tb).Pool(tb, oneConnection)
	_, err := migrations.Apply(tb.Context(), pool, withDeadLetters)
	require.NoError(tb, err)
	fill(tb, pool, "email", n/2)
	_, err = pool.Exec(tb.Context(), `UPDATE txidem_dead_letters SET retry_at = now()`)
	require.NoError(tb, err)
	fill(tb, pool, "ledger", n/2)
	_, err = pool.Exec(tb.Context(), `VACUUM ANALYZE txidem_dead_letters`)
	require.NoError(tb, err)
	return pool
}

// operation must not depend on the size of the table.
type operation struct {
	name string
	cfg  deadletter.Config
	run  func(context.Context, *deadletter.Store) error
}

var operations = []operation{
	{"first-page", deadletter.Config{AllConsumers: true}, firstPage},
	{"first-page-of-consumer", deadletter.Config{Consumer: "ledger"}, firstPage},
	{"idle-poll", deadletter.Config{Consumer: "ledger", PollInterval: time.Millisecond}, idlePoll},
}

func firstPage(ctx context.Context, store *deadletter.Store) error {
	const page = 100
	letters, err := store.List(ctx, deadletter.Filter{Limit: page, OmitContent: true})
	if err == nil && len(letters) != page {
		return fmt.Errorf("the page has %d letters", len(letters))
	}
	return err
}

// idlePoll ends Run before its second poll.
func idlePoll(ctx context.Context, store *deadletter.Store) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	polls := 0
	return store.RunSources(ctx, func() []string {
		if polls++; polls > 1 {
			cancel()
		}
		return []string{source}
	}, func(context.Context, deadletter.Letter) error { panic("no letter of this consumer is marked") })
}

// BenchmarkScale reports each operation's median time with 1,000 and 1,000,000 letters, from alternating calls.
func BenchmarkScale(b *testing.B) {
	small, large := filledPool(b, 1000), filledPool(b, 1_000_000)
	for _, op := range operations {
		b.Run(op.name, func(b *testing.B) {
			few, many := newTimer(b, small, op), newTimer(b, large, op)
			for b.Loop() {
				require.NoError(b, errors.Join(few.run(b.Context()), many.run(b.Context())))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(few.median(), "µs/1k")
			b.ReportMetric(many.median(), "µs/1M")
			b.ReportMetric(many.median()/few.median(), "1M/1k")
		})
	}
}

// timer collects the durations of an operation on one table.
type timer struct {
	run   func(context.Context) error
	times []time.Duration
}

func newTimer(b *testing.B, pool *pgxpool.Pool, op operation) *timer {
	b.Helper()
	clock := &connectionClock{}
	config := pool.Config()
	config.ConnConfig.Tracer = clock
	timed, err := pgxpool.NewWithConfig(b.Context(), config)
	require.NoError(b, err)
	b.Cleanup(timed.Close)
	store, err := deadletter.New(timed, &op.cfg)
	require.NoError(b, err)
	t := &timer{}
	t.run = func(ctx context.Context) error {
		clock.busy = 0
		err := op.run(ctx, store)
		t.times = append(t.times, clock.busy)
		return err
	}
	return t
}

func (t *timer) median() float64 {
	slices.Sort(t.times)
	return float64(t.times[len(t.times)/2]) / float64(time.Microsecond)
}

// connectionClock adds up the time of a connection's queries, which leaves out Run's pause between polls.
type connectionClock struct {
	start time.Time
	busy  time.Duration
}

func (c *connectionClock) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	c.start = time.Now()
	return ctx
}

func (c *connectionClock) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {
	c.busy += time.Since(c.start)
}

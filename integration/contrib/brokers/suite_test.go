package brokers

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

const (
	workers   = 3
	runLimit  = 10 * time.Minute // of one run, on a busy machine
	pollEvery = 20 * time.Millisecond
)

// suite is one run with one broker.
type suite struct {
	size
	t       *testing.T
	name    string
	broker  broker
	dsn     string
	pool    *pgxpool.Pool
	workers [workers]*child.Process
}

func newSuite(t *testing.T, name string, b broker) *suite {
	t.Helper()
	db := testdb.New(t)
	return &suite{size: newSize(), t: t, name: name, broker: b, dsn: db.DSN(), pool: db.Pool(t)}
}

// run is the test of every broker. name is that of its consumer.
func run(t *testing.T, name string, b broker) {
	t.Helper()
	s := newSuite(t, name, b)
	ctx, cancel := context.WithTimeout(t.Context(), runLimit)
	defer cancel()

	b.start(t)
	require.NoError(t, b.addDeadLetterQueue(ctx))
	all := published(s.messages, s.copies())
	require.NoError(t, b.publish(ctx, bodies(all)))
	for i := range s.workers {
		s.startWorker(i)
	}
	s.disturb(ctx)
	s.finish(ctx)
	s.audit(ctx, all)
}

// disturb kills workers and the broker when so many messages are processed, and starts them again. In the middle of it a
// worker ends by itself, as in a deploy: that is no excuse for a redelivery.
func (s *suite) disturb(ctx context.Context) {
	s.t.Helper()
	step := s.messages / (s.workerKills + 1)
	for kill := range s.workerKills {
		s.await(ctx, "progress", func() bool { return s.count(ctx, `SELECT count(*) FROM effects`) > kill*step })
		if kill%(s.workerKills/s.brokerKills) == 1 {
			s.killBroker(ctx)
		}
		s.killWorker(ctx, kill%workers)
		if kill == s.workerKills/2 {
			s.deploy((kill + 1) % workers)
		}
	}
}

func (s *suite) deploy(i int) {
	s.t.Helper()
	require.Zero(s.t, s.workers[i].End(), "exit code of a worker")
	s.startWorker(i)
}

func (s *suite) killWorker(ctx context.Context, i int) {
	s.t.Helper()
	s.noteKill(ctx, s.workers[i].PID(), 0, s.workers[i].Kill)
	s.startWorker(i)
}

// killBroker counts the time in which its clients notice that it is back to the outage.
func (s *suite) killBroker(ctx context.Context) {
	s.t.Helper()
	s.noteKill(ctx, nil, ackDeadline, func() {
		s.broker.kill()
		s.broker.start(s.t)
	})
}

// noteKill notes from when to when a worker, or the broker for nil, was the reason for what went wrong.
func (s *suite) noteKill(ctx context.Context, worker any, after time.Duration, kill func()) {
	s.t.Helper()
	s.exec(ctx, `INSERT INTO kills VALUES ($1, clock_timestamp(), 'infinity')`, worker)
	kill()
	s.exec(ctx, `UPDATE kills SET ended = clock_timestamp() + $1 WHERE ended = 'infinity'`, after)
}

// finish waits until all is done and the queue is empty, and has the workers end by themselves.
func (s *suite) finish(ctx context.Context) {
	s.t.Helper()
	s.await(ctx, "an effect of each message", func() bool {
		return s.count(ctx, `SELECT count(DISTINCT message) FROM effects`) == s.messages-s.refusals()
	})
	s.endWorkers(ctx)
}

// endWorkers waits until the queue is empty, and has the workers end by themselves.
func (s *suite) endWorkers(ctx context.Context) {
	s.t.Helper()
	s.await(ctx, "an empty queue", func() bool {
		left, err := s.broker.left(ctx)
		require.NoError(s.t, err)
		return left == 0
	})
	for _, w := range s.workers {
		require.Zero(s.t, w.End(), "exit code of a worker")
	}
}

func (s *suite) await(ctx context.Context, what string, reached func() bool) {
	s.t.Helper()
	for !reached() {
		select {
		case <-ctx.Done():
			s.t.Fatalf("never reached: %s", what)
		case <-time.After(pollEvery):
		}
	}
}

func (s *suite) exec(ctx context.Context, query string, args ...any) {
	s.t.Helper()
	_, err := s.pool.Exec(ctx, query, args...)
	require.NoError(s.t, err)
}

func (s *suite) count(ctx context.Context, query string, args ...any) int {
	s.t.Helper()
	var n int
	require.NoError(s.t, s.pool.QueryRow(ctx, query, args...).Scan(&n))
	return n
}

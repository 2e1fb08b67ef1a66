package brokers

import (
	"context"
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/migrations"
)

var seed = flag.Uint64("seed", rand.Uint64N(1_000_000), "seed of the kills in TestRetryUnderKills")

// A buggy release dead-letters a tenth of the messages. The CLI retries them while the fixed replicas are killed. The broker has
// no dead letter queue.
func TestRetryUnderKills(t *testing.T) {
	cli := release.WorkingTree(t).Build(t, "./cmd/txidem")
	for _, tc := range []struct {
		name      string
		broker    broker
		slowStart bool
	}{
		{"nats", &natsBroker{}, false},
		{"sqs", &sqsBroker{}, true},
		{"rabbitmq", &rabbitBroker{}, true},
		{"redis", &redisBroker{}, false},
		{"kafka", &kafkaBroker{}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.slowStart {
				need.FullRun(t)
			}
			ctx, cancel := context.WithTimeout(t.Context(), runLimit)
			defer cancel()
			r := newRetryRun(t, tc.name, tc.broker)
			r.publish(ctx)
			r.runBuggy(ctx)
			r.runFixed(ctx, cli)
			r.audit(ctx)
		})
	}
}

// retryRun is one run of TestRetryUnderKills.
type retryRun struct {
	*suite
	random    *rand.Rand
	log       *os.File // of all workers
	published [][]byte
	kills     int // including those that missed a retry
}

func newRetryRun(t *testing.T, name string, b broker) *retryRun {
	t.Helper()
	r := &retryRun{suite: newSuite(t, name, b), random: rand.New(rand.NewPCG(*seed, 0))}
	r.size = size{messages: need.Size(200, 1000), workerKills: need.Size(3, 30)}
	_, err := migrations.Apply(t.Context(), r.pool, &migrations.Config{DeadLetters: true})
	require.NoError(t, err)
	r.log, err = os.Create(filepath.Join(t.TempDir(), "workers.log"))
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, r.log.Close())
		if text, _ := os.ReadFile(r.log.Name()); t.Failed() {
			t.Logf("-seed %d; the end of the workers' log:\n%s", *seed, text[max(0, len(text)-4000):])
		}
	})
	return r
}

func (r *retryRun) publish(ctx context.Context) {
	r.t.Helper()
	all := make([]message, r.messages)
	for id := range all {
		all[id] = message{ID: id, Copy: id, Kind: plain}
	}
	r.published = bodies(all)
	r.broker.start(r.t)
	require.NoError(r.t, r.broker.addSubscriber(ctx))
	require.NoError(r.t, r.broker.publish(ctx, r.published))
}

func (r *retryRun) start(place int, v version) {
	r.t.Helper()
	cmd := r.workerCommand(place, v)
	cmd.Stderr = r.log
	r.workers[place] = child.Start(r.t, cmd)
}

// runBuggy leaves an empty queue, so every later call of a handler is a retry. It clears the journal for them.
func (r *retryRun) runBuggy(ctx context.Context) {
	r.t.Helper()
	for place := range r.workers {
		r.start(place, buggy)
	}
	r.awaitAlive(ctx, "an effect or a letter for each message", func() bool {
		return r.count(ctx, `SELECT (SELECT count(*) FROM effects) + count(*) FROM txidem_dead_letters`) >= r.messages
	})
	r.endWorkers(ctx)
	require.Equal(r.t, r.messages/bugEvery, r.letters(ctx), "letters")
	r.exec(ctx, `DELETE FROM calls`)
}

func (r *retryRun) runFixed(ctx context.Context, cli string) {
	r.t.Helper()
	for place := range r.workers {
		r.start(place, fixed)
	}
	release.Output(r.t, exec.CommandContext(ctx, cli, "dead", "retry", "--consumer", consumerName, "--all", "--dsn", r.dsn))
	for r.cutOff(ctx) < r.workerKills {
		place := r.busyReplica(ctx)
		time.Sleep(time.Duration(r.random.Int64N(int64(retryTime))))
		r.requireAlive()
		r.workers[place].Kill()
		r.exec(ctx, `INSERT INTO kills (worker) VALUES ($1)`, r.workers[place].PID())
		r.kills++
		r.start(place, fixed)
	}
	r.awaitAlive(ctx, "no marked letter", func() bool { return r.marked(ctx) == 0 })
	r.endWorkers(ctx)
}

// busyReplica waits until a replica is in a retry, and returns the place of a random such replica.
func (r *retryRun) busyReplica(ctx context.Context) (place int) {
	r.t.Helper()
	order := r.random.Perm(workers)
	r.awaitAlive(ctx, "a retry in progress", func() bool {
		require.Positive(r.t, r.marked(ctx), "the retries ended before enough kills had interrupted one")
		return slices.ContainsFunc(order, func(candidate int) bool {
			place = candidate
			return r.count(ctx, `SELECT count(*) FROM calls WHERE worker = $1 AND ended IS NULL`, r.workers[place].PID()) > 0
		})
	})
	return place
}

func (r *retryRun) awaitAlive(ctx context.Context, what string, reached func() bool) {
	r.t.Helper()
	r.await(ctx, what, func() bool {
		r.requireAlive()
		return reached()
	})
}

func (r *retryRun) requireAlive() {
	r.t.Helper()
	for _, w := range r.workers {
		select {
		case <-w.Exited():
			r.t.Fatal("a worker exited by itself")
		default:
		}
	}
}

func (r *retryRun) letters(ctx context.Context) int {
	return r.count(ctx, `SELECT count(*) FROM txidem_dead_letters`)
}

func (r *retryRun) marked(ctx context.Context) int {
	return r.count(ctx, `SELECT count(retry_at) FROM txidem_dead_letters`)
}

// cutOff counts the retries whose process was killed inside the handler.
func (r *retryRun) cutOff(ctx context.Context) int {
	return r.count(ctx, `SELECT count(*) FROM calls JOIN kills USING (worker) WHERE calls.ended IS NULL`)
}

func (r *retryRun) audit(ctx context.Context) {
	r.t.Helper()
	want := map[int]int{}
	for id := range r.messages {
		want[id] = 1
	}
	require.Equal(r.t, want, r.effects(ctx), "effects of each message")
	require.Zero(r.t, r.letters(ctx), "letters left")
	require.Zero(r.t, r.count(ctx, `SELECT count(*) FROM calls WHERE message % $1 <> 0`, bugEvery), "calls that were not retries")

	received, err := r.broker.subscribed(ctx)
	require.NoError(r.t, err)
	require.ElementsMatch(r.t, r.published, received, "messages of the second subscriber")

	cutOff := r.cutOff(ctx)
	require.Positive(r.t, cutOff, "kills in a retry")
	committed := r.count(ctx, `SELECT count(*) FROM calls JOIN effects USING (message, worker) WHERE ended IS NULL`)
	if !testing.Short() {
		require.Positive(r.t, committed, "kills after a retry's COMMIT")
		require.Positive(r.t, cutOff-committed, "kills before a retry's COMMIT")
	}
	r.t.Logf("%s: %d messages, %d letters retried; %d kills, %d in a retry, %d of those after its COMMIT; "+
		"%d effects, none doubled, no letter left; the second subscriber received %d, each once (-seed %d)",
		r.name, r.messages, r.count(ctx, `SELECT count(DISTINCT message) FROM calls`), r.kills, cutOff, committed,
		len(want), len(received), *seed)
}

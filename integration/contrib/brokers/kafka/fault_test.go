package test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem"
)

// ignore leaves all requests of these kinds without a response, and counts them.
func ignore(cluster *kfake.Cluster, keys ...kmsg.Key) *atomic.Int32 {
	var ignored atomic.Int32
	for _, key := range keys {
		cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			ignored.Add(1)
			return nil, nil, true
		})
	}
	return &ignored
}

func requireStops(t *testing.T, stop func() error) {
	t.Helper()
	stopped := make(chan error, 1)
	go func() { stopped <- stop() }()
	require.NoError(t, await.Receive(t, "the end of Consume", stopped))
}

func TestShutdownWithUnconfirmedDeadLetter(t *testing.T) {
	t.Parallel()
	q, cluster := newFakeTopic(t)
	q.publish(0, "fine", "refused")
	produced := ignore(cluster, kmsg.Produce)
	stop := q.consume(new(journal).handle, kafkatx.Config{})
	await.Until(t, "the dead letter", func() bool { return produced.Load() > 0 })
	requireStops(t, stop)
	require.Equal(t, 1, q.committed(0))
}

// closedHook is closed with its client.
type closedHook chan struct{}

func (h closedHook) OnClientClosed(*kgo.Client) { close(h) }

func TestShutdownWithSilentBroker(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	q, cluster := newFakeTopic(t)
	q.publish(0, "a")
	committed := ignore(cluster, kmsg.OffsetCommit, kmsg.LeaveGroup)
	closed := make(closedHook)
	stop := q.consume(new(journal).handle, kafkatx.Config{}, kgo.RequestTimeoutOverhead(10*time.Minute), kgo.WithHooks(closed))
	await.Until(t, "a commit", func() bool { return committed.Load() > 0 })
	requireStops(t, stop)
	require.Contains(t, q.log.String(), "offsets not committed")
	await.Receive(t, "the client to close in the background", closed)
}

// The log names a produce error that the client would retry silently.
func TestNotEnoughReplicas(t *testing.T) {
	t.Parallel()
	q, cluster := newFakeTopic(t)
	q.publish(0, "refused")
	var repaired atomic.Bool
	cluster.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		request, _ := r.(*kmsg.ProduceRequest)
		failed := kmsg.NewProduceResponseTopicPartition()
		failed.ErrorCode = kerr.NotEnoughReplicas.Code
		return &kmsg.ProduceResponse{Version: request.Version, Topics: []kmsg.ProduceResponseTopic{{
			Topic: q.dead, TopicID: request.Topics[0].TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{failed},
		}}}, nil, !repaired.Load()
	})
	q.consume(refuse, kafkatx.Config{Backoff: quick})
	q.awaitLog("dead letter not stored.*NOT_ENOUGH_REPLICAS")
	require.Zero(t, q.committed(0))
	repaired.Store(true)
	q.awaitCommitted(0, 1)
}

// Health follows the broker even when the topic is idle.
func TestBrokerUnavailable(t *testing.T) {
	t.Parallel()
	q, cluster := newFakeTopic(t)
	var down atomic.Bool
	cluster.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		return nil, errors.New("down"), down.Load()
	})
	var health txidem.Health
	healthy := func() bool { return health.Err() == nil }
	q.consume(new(journal).handle, kafkatx.Config{Health: &health}, kgo.RequestRetries(0))
	await.Until(t, "the start", healthy)
	down.Store(true)
	await.Until(t, "a pause", func() bool { return !healthy() })
	down.Store(false)
	await.Until(t, "the recovery", healthy)
	q.publish(0, "a")
	q.awaitCommitted(0, 1)
}

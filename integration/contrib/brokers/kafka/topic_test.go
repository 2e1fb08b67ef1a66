package test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
)

// topic is a topic with a group of the same name, and another topic for dead letters, on a broker of this test's own.
type topic struct {
	t      *testing.T
	server *kafkaserver.Server
	client *kgo.Client
	admin  *kadm.Client
	name   string
	dead   string
}

func newTopic(t *testing.T, partitions int32) *topic {
	t.Helper()
	server := kafkaserver.Start(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	q := &topic{
		t: t, server: server, client: client, admin: kadm.NewClient(client),
		name: server.Name("charges"), dead: server.Name("dead"),
	}
	q.create(q.name, partitions)
	q.create(q.dead, 1)
	return q
}

func (q *topic) create(name string, partitions int32) {
	q.t.Helper()
	_, err := q.admin.CreateTopic(q.t.Context(), partitions, -1, nil, name)
	require.NoError(q.t, err)
}

// publish stores records in a partition, with these values.
func (q *topic) publish(partition int32, values ...string) {
	q.t.Helper()
	records := make([]*kgo.Record, len(values))
	for i, value := range values {
		records[i] = &kgo.Record{Topic: q.name, Partition: partition, Value: []byte(value)}
	}
	require.NoError(q.t, q.client.ProduceSync(q.t.Context(), records...).FirstErr())
}

func numbers(n int) []string {
	values := make([]string, n)
	for i := range values {
		values[i] = strconv.Itoa(i)
	}
	return values
}

// options are those of a consumer.
func (q *topic) options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(q.server.Address()),
		kgo.ConsumerGroup(q.name),
		kgo.ConsumeTopics(q.name),
		kgo.SessionTimeout(kafkaserver.SessionTimeout()),
		kgo.HeartbeatInterval(heartbeatInterval),
		kgo.AutoCommitInterval(100 * time.Millisecond),
	}, more...)
}

// consume runs Consume. cfg may be empty.
func (q *topic) consume(handle kafkatx.Handler, cfg kafkatx.Config, more ...kgo.Opt) (stop func() error) {
	q.complete(&cfg)
	return background.Run(q.t, func(ctx context.Context) error {
		return kafkatx.Consume(ctx, q.options(more...), handle, &cfg)
	})
}

func (q *topic) consumeBatches(handle kafkatx.BatchHandler, cfg kafkatx.Config) (stop func() error) {
	q.complete(&cfg)
	return background.Run(q.t, func(ctx context.Context) error {
		return kafkatx.ConsumeBatches(ctx, q.options(), handle, &cfg)
	})
}

func (q *topic) complete(cfg *kafkatx.Config) {
	if cfg.DeadLetter == "" {
		cfg.DeadLetter = q.dead
	}
	cfg.Logger = slog.New(slog.DiscardHandler)
}

// committed returns the group's offset for a partition, 0 for none, and -1 while the broker is away.
func (q *topic) committed(partition int32) int {
	q.t.Helper()
	offsets, err := q.admin.FetchOffsets(q.t.Context(), q.name)
	switch {
	case errors.Is(err, kerr.GroupIDNotFound): // nobody has joined it yet
		return 0
	case err != nil:
		return -1
	}
	offset, _ := offsets.Lookup(q.name, partition)
	return int(offset.At)
}

func (q *topic) awaitCommitted(partition int32, offset int) {
	q.t.Helper()
	await.Until(q.t, "a committed offset of "+strconv.Itoa(offset), func() bool { return q.committed(partition) == offset })
}

// letters returns the dead letters.
func (q *topic) letters() []*kgo.Record {
	q.t.Helper()
	ends, err := q.admin.ListEndOffsets(q.t.Context(), q.dead)
	require.NoError(q.t, err)
	end, _ := ends.Lookup(q.dead, 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(q.server.Address()), kgo.ConsumeTopics(q.dead))
	require.NoError(q.t, err)
	defer client.Close()
	var letters []*kgo.Record
	for int64(len(letters)) < end.Offset {
		fetches := client.PollFetches(q.t.Context())
		require.NoError(q.t, fetches.Err())
		letters = append(letters, fetches.Records()...)
	}
	return letters
}

package test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
	"github.com/txidem/txidem-go/txidem"
)

// quick is the Backoff of tests that do not measure delays.
var quick = txidem.Backoff{Initial: 5 * time.Millisecond, Max: 50 * time.Millisecond}

// topic is a topic with a group of the same name, and another topic for dead letters.
type topic struct {
	t        *testing.T
	address  string
	protocol protocol
	client   *kgo.Client
	admin    *kadm.Client
	name     string
	dead     string
	log      logBuffer // of its consumers
}

func newTopic(t *testing.T, partitions int32) *topic {
	t.Helper()
	return newTopicAt(t, kafkaserver.Shared(t).Address(), partitions)
}

// newFakeTopic returns a topic with one partition on kfake, for injecting faults.
func newFakeTopic(t *testing.T) (*topic, *kfake.Cluster) {
	t.Helper()
	cluster, err := kafkaserver.Embed()
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return newTopicAt(t, cluster.ListenAddrs()[0], 1), cluster
}

func newTopicAt(t *testing.T, address string, partitions int32) *topic {
	t.Helper()
	q := &topic{t: t, address: address, name: kafkaserver.Name("charges"), dead: kafkaserver.Name("dead")}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%.4000s", q.log.String())
		}
	})
	q.client = q.newClient()
	q.admin = kadm.NewClient(q.client)
	q.create(q.name, partitions)
	q.create(q.dead, 1)
	return q
}

func (q *topic) clientOptions(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(q.address), kgo.MetadataMinAge(250 * time.Millisecond)}, more...)
}

func (q *topic) newClient(more ...kgo.Opt) *kgo.Client {
	q.t.Helper()
	client, err := kgo.NewClient(append(q.clientOptions(more...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	require.NoError(q.t, err)
	q.t.Cleanup(client.Close)
	return client
}

// create creates a topic with settings of the form name=value, and waits until the broker knows it.
func (q *topic) create(name string, partitions int32, settings ...string) {
	q.t.Helper()
	configs := map[string]*string{}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		configs[key] = &value
	}
	created, err := q.admin.CreateTopic(q.t.Context(), partitions, -1, configs, name)
	require.NoError(q.t, err)
	await.Until(q.t, "the new topic", func() bool { return metadata(q.t, q.client, name).TopicID == created.ID })
}

// metadata bypasses the client's cache.
func metadata(t *testing.T, client *kgo.Client, name string) kmsg.MetadataResponseTopic {
	t.Helper()
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	response, err := request.RequestWith(t.Context(), client)
	require.NoError(t, err)
	return response.Topics[0]
}

func (q *topic) remove(name string) {
	q.t.Helper()
	_, err := q.admin.DeleteTopic(q.t.Context(), name)
	require.NoError(q.t, err)
	q.client.PurgeTopicsFromClient(name)
}

func (q *topic) recreate(name string, settings ...string) {
	q.t.Helper()
	q.remove(name)
	q.create(name, 1, settings...)
}

// publish stores records in a partition, with these values.
func (q *topic) publish(partition int32, values ...string) {
	q.t.Helper()
	records := make([]*kgo.Record, len(values))
	for i, value := range values {
		records[i] = &kgo.Record{Topic: q.name, Partition: partition, Value: []byte(value)}
	}
	q.produce(records...)
}

func (q *topic) produce(records ...*kgo.Record) {
	q.t.Helper()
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
	return append(q.clientOptions(
		q.protocol.option(),
		kgo.ConsumerGroup(q.name),
		kgo.ConsumeTopics(q.name),
		kgo.SessionTimeout(kafkaserver.SessionTimeout()),
		kgo.HeartbeatInterval(heartbeatInterval),
		kgo.AutoCommitInterval(100*time.Millisecond),
	), more...)
}

// consume runs Consume. cfg may be empty.
func (q *topic) consume(handle kafkatx.Handler, cfg kafkatx.Config, more ...kgo.Opt) (stop func() error) {
	q.complete(&cfg)
	return background.Run(q.t, func(ctx context.Context) error {
		return kafkatx.Consume(ctx, q.options(more...), handle, &cfg)
	})
}

// start runs Consume, and returns a function that waits for it to fail.
func (q *topic) start(handle kafkatx.Handler, more ...kgo.Opt) (failure func() error) {
	var cfg kafkatx.Config
	q.complete(&cfg)
	ended := make(chan error, 1)
	background.Run(q.t, func(ctx context.Context) error {
		ended <- kafkatx.Consume(ctx, q.options(more...), handle, &cfg)
		return nil
	})
	return func() error { return await.Receive(q.t, "an error from Consume", ended) }
}

func (q *topic) consumeBatches(handle kafkatx.BatchHandler, cfg kafkatx.Config) (stop func() error) {
	q.complete(&cfg)
	return background.Run(q.t, func(ctx context.Context) error {
		return kafkatx.ConsumeBatches(ctx, q.options(), handle, &cfg)
	})
}

func (q *topic) complete(cfg *kafkatx.Config) {
	if cfg.DeadLetter == "" && cfg.DeadLetterStore == nil {
		cfg.DeadLetter = q.dead
	}
	cfg.Logger = slog.New(slog.NewTextHandler(&q.log, nil))
}

// committed returns the group's offset for a partition, 0 for none, and -1 while the broker is unavailable.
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

// end returns the end offset of a topic's first partition.
func (q *topic) end(name string) int {
	q.t.Helper()
	var end kadm.ListedOffset
	await.Until(q.t, "a leader for "+name, func() (found bool) {
		ends, err := q.admin.ListEndOffsets(q.t.Context(), name)
		require.NoError(q.t, err)
		end, found = ends.Lookup(name, 0)
		return found && end.Err == nil
	})
	return int(end.Offset)
}

// letters returns the dead letters.
func (q *topic) letters() []*kgo.Record {
	q.t.Helper()
	end := q.end(q.dead)
	if end == 0 {
		return nil
	}
	client, err := kgo.NewClient(q.clientOptions(kgo.ConsumeTopics(q.dead))...)
	require.NoError(q.t, err)
	defer client.Close()
	var letters []*kgo.Record
	for len(letters) < end {
		fetches := client.PollFetches(q.t.Context())
		require.NoError(q.t, fetches.Err())
		letters = append(letters, fetches.Records()...)
	}
	return letters
}

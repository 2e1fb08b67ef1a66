package brokers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestKafka(t *testing.T) { run(t, "kafka", &kafkaBroker{}) }

// kafkaPartitions are many: each waits for a message of its own that is slow, or fails.
const kafkaPartitions = 3 * workers * workerConcurrency

// consumeKafka gets the topic's name behind the address. It is the group's too. A worker that replaces another one takes
// over its partitions by its InstanceID, without waiting for the session timeout.
func consumeKafka(ctx context.Context, address string, store *deadletter.Store, handle handler) error {
	address, topic, _ := strings.Cut(address, "/")
	return kafkatx.Consume(ctx, []kgo.Opt{
		kgo.SeedBrokers(address),
		kgo.ConsumerGroup(topic),
		kgo.ConsumeTopics(topic),
		kgo.InstanceID(os.Getenv(envPlace)),
		kgo.AlwaysRetryEOF(), // which a broker that is being killed answers
	}, kafkatx.JSON(handle), &kafkatx.Config{
		DeadLetter: unlessStored(store, kafkaDead(topic)), DeadLetterStore: store, Concurrency: workerConcurrency,
	})
}

func kafkaDead(topic string) string { return topic + ".dead" }

type kafkaBroker struct {
	server *kafkaserver.Server
	client *kgo.Client
	admin  *kadm.Client
	topic  string
}

func (b *kafkaBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart()
		return
	}
	b.server = kafkaserver.Start(t)
	b.topic = kafkaserver.Name("charges")
	client, err := kgo.NewClient(kgo.SeedBrokers(b.server.Address()), kgo.AlwaysRetryEOF())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	b.client, b.admin = client, kadm.NewClient(client)
	if _, err := b.admin.CreateTopic(t.Context(), kafkaPartitions, -1, nil, b.topic); err != nil {
		t.Fatal(err)
	}
}

func (b *kafkaBroker) addDeadLetterQueue(ctx context.Context) error {
	_, err := b.admin.CreateTopic(ctx, 1, -1, nil, kafkaDead(b.topic))
	return err
}

// addSubscriber has nothing to create: a new group reads the topic from its start.
func (b *kafkaBroker) addSubscriber(context.Context) error { return nil }

func (b *kafkaBroker) kill() { b.server.Kill() }

func (b *kafkaBroker) address() string { return b.server.Address() + "/" + b.topic }

func (b *kafkaBroker) publish(ctx context.Context, bodies [][]byte) error {
	records := make([]*kgo.Record, len(bodies))
	for i, body := range bodies {
		records[i] = &kgo.Record{Topic: b.topic, Key: fmt.Append(nil, i), Value: body}
	}
	return b.client.ProduceSync(ctx, records...).FirstErr()
}

func (b *kafkaBroker) left(ctx context.Context) (int, error) {
	lags, err := b.admin.Lag(ctx, b.topic)
	if shards := (&kadm.ShardErrors{}); errors.As(err, &shards) {
		return 1, nil // a connection from before the broker was killed: nothing is known, and the next one is new
	} else if err != nil {
		return 0, err
	}
	return int(lags[b.topic].Lag.Total()), lags.Error()
}

func (b *kafkaBroker) parked(ctx context.Context) ([][]byte, error) {
	return b.read(ctx, kafkaDead(b.topic))
}

func (b *kafkaBroker) subscribed(ctx context.Context) ([][]byte, error) {
	return b.read(ctx, b.topic, kgo.ConsumerGroup(b.topic+".audit"))
}

// read consumes a topic up to the end of each partition.
func (b *kafkaBroker) read(ctx context.Context, topic string, opts ...kgo.Opt) ([][]byte, error) {
	ends, err := b.admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	var records int64
	ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(b.server.Address()), kgo.ConsumeTopics(topic))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var bodies [][]byte
	for int64(len(bodies)) < records {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) { bodies = append(bodies, r.Value) })
	}
	return bodies, ends.Error()
}

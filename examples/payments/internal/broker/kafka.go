package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// kafkaPartitions is how many partitions there are for the workers to share.
const kafkaPartitions = 12

// consumeKafka sets an InstanceID, so that a replacement worker takes over a killed worker's partitions immediately.
func consumeKafka(ctx context.Context, q Queue, store *deadletter.Store, handle payment.Handler) error {
	return kafkatx.Consume(ctx, []kgo.Opt{
		kgo.SeedBrokers(q.Address),
		kgo.ConsumerGroup(q.Name),
		kgo.ConsumeTopics(q.Name),
		kgo.InstanceID(fmt.Sprintf("worker-%d", q.Place)),
	}, kafkatx.JSON(handle), &kafkatx.Config{DeadLetterStore: store})
}

// kafkaBroker is a kfake inside this process: it speaks Kafka's protocol, but is not Kafka.
type kafkaBroker struct {
	cluster *kfake.Cluster
	client  *kgo.Client
	admin   *kadm.Client
}

func startKafka(context.Context) (Broker, error) {
	b := &kafkaBroker{}
	return b, b.start()
}

func (b *kafkaBroker) start() (err error) {
	b.cluster, err = kafkaserver.Embed()
	if err != nil {
		return err
	}
	b.client, err = kgo.NewClient(
		kgo.SeedBrokers(b.Address()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), // the records have no keys
	)
	if err != nil {
		return err
	}
	b.admin = kadm.NewClient(b.client)
	return nil
}

func (b *kafkaBroker) Address() string { return b.cluster.ListenAddrs()[0] }

func (b *kafkaBroker) Fill(ctx context.Context, queue string, bodies [][]byte) error {
	if _, err := b.admin.CreateTopic(ctx, kafkaPartitions, 1, nil, queue); err != nil {
		return err
	}
	records := make([]*kgo.Record, len(bodies))
	for i, body := range bodies {
		records[i] = &kgo.Record{Topic: queue, Value: body}
	}
	return b.client.ProduceSync(ctx, records...).FirstErr()
}

// Left counts the records after the offsets that the group has committed.
func (b *kafkaBroker) Left(ctx context.Context, queue string) (left int, err error) {
	ends, err := b.admin.ListEndOffsets(ctx, queue)
	if err != nil {
		return 0, err
	}
	committed, err := b.admin.FetchOffsets(ctx, queue)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) { // no worker has joined it yet
		return 0, err
	}
	ends.Each(func(end kadm.ListedOffset) {
		done, _ := committed.Lookup(queue, end.Partition) // 0 when there is none
		left += int(end.Offset - done.At)
	})
	return left, nil
}

func (b *kafkaBroker) Stop() error {
	if b.client != nil {
		b.client.Close()
	}
	if b.cluster != nil {
		b.cluster.Close()
	}
	return nil
}

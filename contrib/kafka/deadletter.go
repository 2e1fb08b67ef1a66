package kafkatx

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/consume"
)

// The headers that a dead letter in the DeadLetter topic has after the record's own. They replace those of an earlier
// dead-lettering, and are left out if they would make the record too large for the topic.
const (
	HeaderError     = "Txidem-Error"     // why the record was dead-lettered
	HeaderTopic     = "Txidem-Topic"     // its topic
	HeaderPartition = "Txidem-Partition" // its partition
	HeaderOffset    = "Txidem-Offset"    // its offset
	HeaderGroup     = "Txidem-Group"     // the group that gave up
	HeaderTimestamp = "Txidem-Timestamp" // its timestamp, in Unix milliseconds
)

// producerOptions override the caller's. The client produces nothing but dead letters.
func (c *consumer) producerOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.DefaultProduceTopic(c.deadLetter),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		// An idempotent write cannot be abandoned safely: the broker may take the next letter for its duplicate.
		kgo.DisableIdempotentWrite(),
		// The broker limits the size of a compressed batch. Leave that to it, and keep each letter in its own batch.
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			if topic == "" { // the client checks this one against BrokerMaxWriteBytes
				return 1 << 10
			}
			return 1 << 30
		}),
		kgo.MaxBufferedRecords(1),
		kgo.ProducerLinger(0),
		// The policy retries, and logs the broker's error. The client's own retries would end in a bare timeout.
		kgo.RecordRetries(1),
	}
}

// deadLetter stores a dead letter. After an error, which is logged, it retries in the background: the partition continues, but
// its offset stays before the record.
func (p *partition) deadLetter(ctx context.Context, d *delivery) error {
	verdict := d.verdict
	try := func() (err error) {
		if verdict, err = p.tryDeadLetter(ctx, d, verdict); err == nil {
			p.settle(d.record)
		}
		return err
	}
	err := try()
	if err != nil {
		p.c.policy.Keep(func() {
			for stored := false; !stored && d.Sleep(ctx, verdict); {
				stored = try() == nil
			}
		})
	}
	return err
}

// tryDeadLetter makes one attempt at the configured destination.
func (p *partition) tryDeadLetter(ctx context.Context, d *delivery, v consume.Verdict) (consume.Verdict, error) {
	return d.Store(ctx, v, storable{record: d.record, p: p},
		func(ctx context.Context, reason string) error { return p.store(ctx, d, reason) })
}

// store gives the letter a new timestamp, because Kafka measures retention from it.
func (p *partition) store(ctx context.Context, d *delivery, reason string) error {
	r := d.record
	added := []kgo.RecordHeader{
		{Key: HeaderError, Value: []byte(reason)},
		{Key: HeaderTopic, Value: []byte(r.Topic)},
		{Key: HeaderPartition, Value: strconv.AppendInt(nil, int64(r.Partition), 10)},
		{Key: HeaderOffset, Value: strconv.AppendInt(nil, r.Offset, 10)},
		{Key: HeaderGroup, Value: []byte(p.c.subscription.group)},
		{Key: HeaderTimestamp, Value: strconv.AppendInt(nil, r.Timestamp.UnixMilli(), 10)},
	}
	own := slices.DeleteFunc(slices.Clone(r.Headers), func(h kgo.RecordHeader) bool {
		return slices.ContainsFunc(added, func(a kgo.RecordHeader) bool { return a.Key == h.Key })
	})
	err := p.produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value, Headers: slices.Concat(own, added)})
	if errors.Is(err, kerr.MessageTooLarge) {
		d.Log(ctx, slog.LevelWarn, "dead letter too large; trying without Txidem headers: raise max.message.bytes", err)
		err = p.produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value, Headers: own})
	}
	if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
		go p.client.PurgeTopicsFromProducing(p.c.deadLetter) // forgets the id of a deleted topic; takes no context
	}
	if err != nil {
		return fmt.Errorf("produce to topic %q: %w", p.c.deadLetter, err)
	}
	return nil
}

// produce returns when ctx ends, unlike ProduceSync, which waits for a request in flight.
func (p *partition) produce(ctx context.Context, letter *kgo.Record) error {
	confirmed := make(chan error, 1)
	p.client.Produce(ctx, letter, func(_ *kgo.Record, err error) { confirmed <- err })
	select {
	case err := <-confirmed:
		return err
	case <-ctx.Done():
		return fmt.Errorf("not confirmed: %w", ctx.Err())
	}
}

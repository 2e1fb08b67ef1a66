package kafkatx

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// starter decides where newly assigned partitions start. The client calls fetched and then adjust, never concurrently.
//
// Before Kafka 4.2 a commit names its topic, so an offset of a deleted topic can be stored for its successor. No check before
// the commit closes that race. Instead each commit is stamped with the topic's id, and a stale offset is ignored here.
type starter struct {
	c      *consumer
	stamps map[topicPartition]string
}

func (s *starter) fetched(ctx context.Context, client *kgo.Client, response *kmsg.OffsetFetchResponse) error {
	s.stamps = map[topicPartition]string{}
	topics := make([]string, len(response.Topics))
	for i, topic := range response.Topics {
		topics[i] = topic.Topic
		for _, p := range topic.Partitions {
			s.stamps[topicPartition{topic.Topic, p.Partition}] = text(p.Metadata)
		}
	}
	if err := s.c.identify(ctx, client, topics); err != nil {
		return err
	}
	if callers := s.c.subscription.onFetched; callers != nil {
		return callers(ctx, client, response)
	}
	return nil
}

func (s *starter) adjust(ctx context.Context, offsets startOffsets) (_ startOffsets, err error) {
	s.resetStale(ctx, offsets)
	if callers := s.c.subscription.adjust; callers != nil {
		if offsets, err = callers(ctx, offsets); err != nil {
			return nil, err
		}
	}
	for topic, partitions := range offsets {
		for number, offset := range partitions {
			if offset == kgo.NewOffset().AtCommitted() {
				return nil, fmt.Errorf("topic %q, partition %d: %w", topic, number, errNoOffset)
			}
			if p := s.c.partition(topicPartition{topic, number}); p != nil {
				p.begin(s.c.topics.get(topic), offset.EpochOffset().Offset)
			}
		}
	}
	return offsets, nil
}

func (s *starter) resetStale(ctx context.Context, offsets startOffsets) {
	for at, stamp := range s.stamps {
		if _, assigned := offsets[at.topic][at.number]; assigned && s.c.topics.get(at.topic).replaces(stamp) {
			s.c.warn(ctx, "the committed offset belongs to a deleted topic; reading from the start", at.attrs()...)
			offsets[at.topic][at.number] = kgo.NewOffset().AtStart()
		}
	}
}

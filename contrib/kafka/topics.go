package kafkatx

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/txidem/txidem-go/internal/consume"
)

// A new topic takes a moment to reach every broker, so one that seems to be missing is looked up again.
const (
	lookups     = 5
	lookupDelay = 250 * time.Millisecond
)

// topicID tells a topic from an earlier one of the same name. Brokers before Kafka 2.8 leave uuid zero.
type topicID struct {
	cluster string
	uuid    [16]byte
}

func (id topicID) contradicts(uuid [16]byte) bool {
	return id.uuid != uuid && id.uuid != [16]byte{} && uuid != [16]byte{}
}

// stamp is stored as the metadata of a committed offset.
func (id topicID) stamp() string {
	if id.uuid == [16]byte{} {
		return ""
	}
	return fmt.Sprintf("%s%x", id.stampPrefix(), id.uuid)
}

func (id topicID) stampPrefix() string { return "txidem:" + id.cluster + ":" }

// replaces reports whether a stamp belongs to an earlier topic. An offset that was mirrored from another cluster is valid.
func (id topicID) replaces(stamp string) bool {
	return id.stamp() != "" && stamp != id.stamp() && strings.HasPrefix(stamp, id.stampPrefix())
}

// topicIDs has the id with which each consumed topic was first seen. The client cannot follow a topic to a new one.
type topicIDs struct {
	mu  sync.Mutex
	ids map[string]topicID
}

func (t *topicIDs) get(topic string) topicID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ids[topic]
}

// learn records the ids in metadata, and returns an error if one has changed.
func (t *topicIDs) learn(metadata *kmsg.MetadataResponse) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ids == nil {
		t.ids = map[string]topicID{}
	}
	for _, topic := range metadata.Topics {
		name := text(topic.Topic)
		if t.ids[name].contradicts(topic.TopicID) {
			return fmt.Errorf("topic %q: %w", name, errRecreated)
		}
		if topic.TopicID != [16]byte{} {
			t.ids[name] = topicID{text(metadata.ClusterID), topic.TopicID}
		}
	}
	return nil
}

// retain forgets all other topics.
func (t *topicIDs) retain(topics []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.ids, func(topic string, _ topicID) bool { return !slices.Contains(topics, topic) })
}

// verifyTopics returns an error if a consumed topic is missing or was re-created. Topics that match a pattern may come and go.
func (c *consumer) verifyTopics(ctx context.Context, client *kgo.Client) error {
	topics := client.GetConsumeTopics()
	c.topics.retain(topics)
	if c.subscription.regex {
		return c.identify(ctx, client, topics)
	}
	request := metadataRequest(topics...)
	request.AllowAutoTopicCreation = option[bool](client, kgo.AllowAutoTopicCreation)
	metadata, err := requireTopics(ctx, client, request)
	if err != nil {
		return err
	}
	return c.topics.learn(metadata)
}

// identify learns the ids of those topics that exist.
func (c *consumer) identify(ctx context.Context, client *kgo.Client, topics []string) error {
	metadata, err := metadataRequest(topics...).RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("request metadata: %w", err)
	}
	return c.topics.learn(metadata)
}

func metadataRequest(topics ...string) *kmsg.MetadataRequest {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = make([]kmsg.MetadataRequestTopic, len(topics)) // nil would mean all
	for i := range topics {
		request.Topics[i].Topic = &topics[i]
	}
	return request
}

// requireTopics returns an error unless all requested topics exist and are accessible.
func requireTopics(ctx context.Context, client *kgo.Client, request *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	for n := 1; ; n++ {
		metadata, err := request.RequestWith(ctx, client)
		if err != nil {
			return nil, fmt.Errorf("request metadata: %w", err)
		}
		if err := topicError(metadata); !errors.Is(err, errMissing) || n == lookups {
			return metadata, err
		}
		if !consume.Sleep(ctx, time.Duration(n)*lookupDelay) {
			return nil, ctx.Err()
		}
	}
}

func topicError(metadata *kmsg.MetadataResponse) error {
	for _, topic := range metadata.Topics {
		switch err := kerr.ErrorForCode(topic.ErrorCode); {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return fmt.Errorf("topic %q: %w: %w", text(topic.Topic), errMissing, err)
		case err != nil && !errors.Is(err, kerr.LeaderNotAvailable): // which means that it is being created
			return fmt.Errorf("topic %q: %w", text(topic.Topic), err)
		}
	}
	return nil
}

// text reads a nullable string of the protocol.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

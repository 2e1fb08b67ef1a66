package kafkatx

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// errConsumed prevents a loop in which a record is dead-lettered forever.
var errConsumed = &txidem.ConfigError{Field: "DeadLetter", Problem: "is one of the source topics: use a different one"}

// check rejects a setup that cannot work or that loses dead letters.
func (c *consumer) check(ctx context.Context, client *kgo.Client) error {
	switch {
	case len(c.subscription.topics) == 0:
		return errors.New("kafkatx: there is no topic to consume: add kgo.ConsumeTopics to opts")
	case c.policy.DeadLetterStore != nil:
		if err := checkGroupName(c.subscription.group); err != nil {
			return err
		}
		return c.checkFailed(c.verifyTopics(ctx, client))
	case option[bool](client, kgo.ManualFlushing):
		return errors.New("kafkatx: a client with kgo.ManualFlushing does not store dead letters: remove it from opts")
	case !c.subscription.regex && slices.Contains(c.subscription.topics, c.deadLetter):
		return errConsumed
	}
	if err := c.checkTopics(ctx, client); err != nil {
		return c.checkFailed(err)
	}
	return c.checkSettings(ctx, client)
}

// checkFailed reports the broker's error, if there is one.
func (c *consumer) checkFailed(err error) error {
	if err == nil {
		return nil
	}
	c.stopIfFatal(err)
	return fmt.Errorf("kafkatx: %w", err)
}

func (c *consumer) checkTopics(ctx context.Context, client *kgo.Client) error {
	if err := c.verifyTopics(ctx, client); err != nil {
		return err
	}
	request := metadataRequest(c.deadLetter)
	request.IncludeTopicAuthorizedOperations = true
	metadata, err := requireTopics(ctx, client, request)
	if err != nil {
		return fmt.Errorf("check DeadLetter: %w", err)
	}
	for _, topic := range metadata.Topics {
		if allowed := topic.AuthorizedOperations; allowed > 0 && allowed&(1<<kmsg.ACLOperationWrite) == 0 {
			c.warn(ctx, "dead letters cannot be stored: grant Write on the topic", slog.String("topic", c.deadLetter))
		}
	}
	return nil
}

func (c *consumer) checkSettings(ctx context.Context, client *kgo.Client) error {
	topic := slog.String("topic", c.deadLetter)
	dead, err := readSettings(ctx, client, c.deadLetter)
	if err != nil {
		c.warn(ctx, "DeadLetter topic not checked for compaction: grant DescribeConfigs on it", topic, slog.Any("error", err))
		return nil
	}
	if policy := dead["cleanup.policy"]; strings.Contains(policy, "compact") {
		return &txidem.ConfigError{Field: "DeadLetter", Problem: fmt.Sprintf(
			"names topic %q, whose cleanup.policy=%s keeps only the last dead letter of each key: set cleanup.policy=delete",
			c.deadLetter, policy)}
	}
	for _, limit := range []string{"retention.ms", "retention.bytes"} {
		if n, err := strconv.ParseInt(dead[limit], 10, 64); err == nil && n >= 0 {
			c.warn(ctx, "Kafka deletes old dead letters: set "+limit+"=-1 to keep them", topic, slog.Int64(limit, n))
		}
	}
	return nil
}

func readSettings(ctx context.Context, client *kgo.Client, topic string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, resource := range response.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, setting := range resource.Configs {
			settings[setting.Name] = text(setting.Value)
		}
	}
	return settings, nil
}

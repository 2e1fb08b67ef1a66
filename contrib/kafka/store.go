package kafkatx

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/msgid"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const (
	sourcePrefix = "kafka:" // keeps the letters apart from those of another broker with the same names

	// maxGroupName leaves room for the longest topic name, 249 bytes, in a letter's source.
	maxGroupName = deadletter.MaxSource - len(sourcePrefix) - 249 - len("/")
)

// letterSource names one topic, so that a change of the subscription does not strand letters. A topic's name has no slash.
func letterSource(topic, group string) string { return sourcePrefix + topic + "/" + group }

func sourceTopic(source string) string {
	topic, _, _ := strings.Cut(strings.TrimPrefix(source, sourcePrefix), "/")
	return topic
}

func checkGroupName(group string) error {
	if err := msgid.Validate(group, maxGroupName); err != nil {
		return fmt.Errorf("kafkatx: DeadLetterStore cannot store the group's name, which %w: change kgo.ConsumerGroup, or use DeadLetter", err)
	}
	return nil
}

// letterSources covers every consumed topic, whether or not this member owns a partition of it.
func (c *consumer) letterSources(client *kgo.Client) (sources []string) {
	for _, topic := range client.GetConsumeTopics() {
		sources = append(sources, letterSource(topic, c.subscription.group))
	}
	return sources
}

// retryLetter passes a letter to the handler as a batch of one.
func (c *consumer) retryLetter(ctx context.Context, l deadletter.Letter) error {
	r, err := restore(l)
	if err != nil {
		return err
	}
	r.Context = ctx // for code that relies on a fetch hook to set it
	return complete(c.handle(ctx, []*kgo.Record{r}), 1)[0].Err
}

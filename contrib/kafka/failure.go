package kafkatx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/consume"
)

var (
	errMissing   = errors.New("the topic does not exist")
	errRecreated = errors.New("the topic was deleted and re-created")
	errNoOffset  = errors.New("the group has no committed offset")
)

// remedies has the errors that retrying does not fix.
var remedies = map[error]string{
	errMissing:                      "check its name, or create it",
	errRecreated:                    "start the consumer again to read the new topic",
	errNoOffset:                     "commit one, or remove AtCommitted from opts",
	kerr.InvalidTopicException:      "check the topic's name",
	kerr.TopicAuthorizationFailed:   "grant Read on the consumed topics and Write on the DeadLetter topic, if any",
	kerr.GroupAuthorizationFailed:   "grant Read on the group",
	kerr.InvalidGroupID:             "change kgo.ConsumerGroup",
	kerr.InvalidSessionTimeout:      "change kgo.SessionTimeout",
	kerr.InconsistentGroupProtocol:  "set kgo.Balancers to one that the group's other members support",
	kerr.UnsupportedAssignor:        "set kgo.Balancers to one in the broker's group.consumer.assignors",
	kerr.FencedInstanceID:           "give each running consumer its own kgo.InstanceID",
	kerr.OffsetOutOfRange:           "reset the group's offsets, or remove kgo.NoResetOffset",
	kerr.UnsupportedCompressionType: "raise kgo.MaxVersions",
	kgo.ErrClientClosed:             "keep the context of kgo.WithContext open until the consumer returns",
}

// stopIfFatal stops the consumer if retrying cannot fix err, and reports whether it did.
func (c *consumer) stopIfFatal(err error) bool {
	for fatal, remedy := range remedies {
		if errors.Is(err, fatal) {
			c.fail(fmt.Errorf("kafkatx: %w (%s)", err, remedy))
			return true
		}
	}
	return false
}

// fail stops the consumer, which returns the first such error.
func (c *consumer) fail(err error) {
	c.failure.CompareAndSwap(nil, &err)
	c.stop()
}

func (c *consumer) failed() error {
	if err := c.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (c *consumer) fetchFailed(ctx context.Context, e kgo.FetchError) {
	err := fmt.Errorf("group %q: %w", c.subscription.group, e.Err)
	if e.Topic != "" {
		err = fmt.Errorf("topic %q: %w", e.Topic, e.Err)
	}
	if !c.stopIfFatal(err) {
		c.warn(ctx, "broker error", slog.Any("error", err))
		c.fetchErr.Store(&err)
	}
}

// monitor reports the state of the broker and the topics to the policy. A poll cannot: it blocks alike when a topic is idle,
// deleted or unreachable.
func (c *consumer) monitor(ctx context.Context, client *kgo.Client) {
	bounded, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	err := c.verifyTopics(bounded, client)
	if ctx.Err() != nil || c.stopIfFatal(err) {
		return
	}
	if fetchErr := c.fetchErr.Swap(nil); fetchErr != nil {
		err = cmp.Or(err, *fetchErr)
	}
	c.policy.Fetched(ctx, err)
}

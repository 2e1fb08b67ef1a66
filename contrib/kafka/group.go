package kafkatx

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type topicPartition struct {
	topic  string
	number int32
}

// attrs identify the partition in logs.
func (at topicPartition) attrs(more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.String("topic", at.topic), slog.Int("partition", int(at.number))}, more...)
}

// groupOptions override the caller's. Work on a partition ends with ctx.
func (c *consumer) groupOptions(ctx context.Context) []kgo.Opt {
	start := &starter{c: c}
	return []kgo.Opt{
		// Only consumer.commit commits. DisableAutoCommit would conflict with a caller's AutoCommitMarks.
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(math.MaxInt64),
		kgo.KeepControlRecords(), // so that the offset can move past transaction markers
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(func(_ context.Context, client *kgo.Client, given map[string][]int32) {
			c.assigned(ctx, client, given)
		}),
		kgo.OnOffsetsFetched(start.fetched),
		kgo.AdjustFetchOffsetsFn(start.adjust),
		kgo.OnPartitionsRevoked(c.revoked),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) { c.release(c.find(lost)) }),
	}
}

func (c *consumer) assigned(ctx context.Context, client *kgo.Client, given map[string][]int32) {
	if len(given[c.deadLetter]) > 0 {
		c.fail(errConsumed)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic, numbers := range given {
		for _, number := range numbers {
			at := topicPartition{topic, number}
			c.owned[at] = newPartition(ctx, c, client, at)
		}
	}
}

// revoked gives running handlers half of the rebalance timeout to finish, so that the next owner need not repeat them.
func (c *consumer) revoked(ctx context.Context, client *kgo.Client, taken map[string][]int32) {
	patience, cancel := context.WithTimeout(ctx, option[time.Duration](client, kgo.RebalanceTimeout)/2)
	defer cancel()
	partitions := c.find(taken)
	for _, p := range partitions {
		p.stop()
	}
	for _, p := range partitions {
		p.awaitIdle(patience)
	}
	c.commit(ctx, client, partitions)
	c.release(partitions)
}

// release gives up partitions. Their offsets are no longer committed, because they may have another owner.
func (c *consumer) release(partitions []*partition) {
	for _, p := range partitions {
		p.discard()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range partitions {
		delete(c.owned, p.topicPartition)
	}
}

func (c *consumer) partition(at topicPartition) *partition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.owned[at]
}

func (c *consumer) partitions() []*partition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.owned))
}

func (c *consumer) find(numbers map[string][]int32) []*partition {
	return slices.DeleteFunc(c.partitions(), func(p *partition) bool { return !slices.Contains(numbers[p.topic], p.number) })
}

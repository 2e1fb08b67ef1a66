package kafkatx

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

const pkg = "kafkatx"

// Consume processes records until ctx ends, those of a partition one at a time and in order unless [Config.ByKey] is set.
// opts configure a client that consumes in a group. Consume owns that client: it commits the offsets and replaces the
// partition callbacks.
//
// It returns an error that says what to change if cfg, opts or a topic is unusable, if the broker denies access, or if a
// consumed topic is deleted or re-created. It retries other broker errors.
//
// When ctx ends it starts no more records, waits for running handlers, commits, leaves the group, and returns nil. Killing
// the process instead loses nothing. It may be called several times for one group, in one process or in many. It panics when
// handle is nil.
func Consume(ctx context.Context, opts []kgo.Opt, handle Handler, cfg *Config) error {
	if handle == nil {
		panic("kafkatx: Consume needs a handler")
	}
	c := &consumer{batchSize: 1, handle: func(ctx context.Context, records []*kgo.Record) []txidem.Result {
		return []txidem.Result{{Err: handle(ctx, records[0])}}
	}}
	return c.run(ctx, opts, cmp.Or(cfg, &Config{}))
}

// ConsumeBatches is [Consume] for batches, each with records of one partition in order. Within a batch, the records after a
// failed one may take effect before it. Later batches wait for it.
func ConsumeBatches(ctx context.Context, opts []kgo.Opt, handle BatchHandler, cfg *Config) error {
	if handle == nil {
		panic("kafkatx: ConsumeBatches needs a handler")
	}
	cfg = cmp.Or(cfg, &Config{})
	if cfg.ByKey {
		return &txidem.ConfigError{
			Field: "ByKey", Problem: "is set, but a batch does not keep the order of a key: use Consume with txidem.GroupBy",
		}
	}
	c := &consumer{batchSize: cfg.batchSize(), handle: handle}
	return c.run(ctx, opts, cfg)
}

// consumer is one call of Consume or ConsumeBatches.
type consumer struct {
	handle       BatchHandler
	batchSize    int
	byKey        bool
	deadLetter   string // empty with a DeadLetterStore
	subscription subscription
	policy       *consume.Consumer

	stop     context.CancelFunc
	failure  atomic.Pointer[error] // the first fatal error
	fetchErr atomic.Pointer[error] // the latest one that monitor has not reported
	running  sync.WaitGroup        // lanes and periodic tasks

	topics     topicIDs
	committing sync.Mutex    // keeps commits in order
	commitDue  chan struct{} // has an element when a key waits for a commit

	mu    sync.Mutex
	owned map[topicPartition]*partition
}

func (c *consumer) run(ctx context.Context, opts []kgo.Opt, cfg *Config) error {
	var optsErr, cfgErr error
	c.subscription, optsErr = readSubscription(opts)
	c.policy, cfgErr = cfg.policy(c.subscription.String())
	if err := cmp.Or(cfgErr, optsErr); err != nil {
		return err
	}
	c.deadLetter, c.owned = cfg.DeadLetter, map[topicPartition]*partition{}
	c.byKey, c.commitDue = cfg.ByKey, make(chan struct{}, 1)
	running, stop := context.WithCancel(ctx)
	defer stop()
	c.stop = stop
	var client *kgo.Client
	return c.policy.Run(running, func(ctx context.Context) (err error) {
		client, err = c.connect(ctx, opts)
		c.policy.Letters = consume.Letters{Sources: func() []string { return c.letterSources(client) }, Handle: c.retryLetter}
		return err
	}, func(running context.Context) error {
		err := c.consume(running, client)
		if ctx.Err() != nil && errors.Is(err, kgo.ErrClientClosed) {
			return nil // ctx is also the client's
		}
		return err
	})
}

func (c *consumer) consume(ctx context.Context, client *kgo.Client) error {
	c.every(ctx, c.subscription.commitInterval, func() { c.commit(ctx, client, c.partitions()) })
	c.every(ctx, option[time.Duration](client, kgo.MetadataMinAge), func() { c.monitor(ctx, client) })
	if c.byKey {
		c.running.Go(func() { c.commitOnDemand(ctx, client) })
	}
	for c.policy.AdmitPartition(ctx) {
		c.poll(ctx, client)
	}
	c.running.Wait()
	c.policy.Wait()
	c.disconnect(ctx, client)
	return c.failed()
}

func (c *consumer) every(ctx context.Context, interval time.Duration, task func()) {
	c.running.Go(func() {
		for consume.Sleep(ctx, interval) {
			task()
		}
	})
}

// poll passes fetched records to their partitions. Rebalances wait for it: otherwise records of an earlier assignment could
// reach a partition that has come back, and those in between would be skipped.
func (c *consumer) poll(ctx context.Context, client *kgo.Client) {
	fetches := client.PollFetches(ctx)
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			c.distribute(topic)
		}
	}
	client.AllowRebalance()
	if ctx.Err() != nil {
		return
	}
	errs := fetches.Errors()
	for _, e := range errs {
		c.fetchFailed(ctx, e)
	}
	if len(errs) > 0 && fetches.Empty() {
		consume.Sleep(ctx, time.Second)
	}
}

func (c *consumer) distribute(topic kgo.FetchTopic) {
	for _, fetched := range topic.Partitions {
		if p := c.partition(topicPartition{topic.Topic, fetched.Partition}); p != nil && len(fetched.Records) > 0 {
			p.add(topic.TopicID, fetched)
		}
	}
}

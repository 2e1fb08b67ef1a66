package sqstx

import (
	"cmp"
	"context"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/txidem/txidem-go/internal/consume"
)

// Handler processes a message, which it may modify. If it returns nil, [Consume] deletes the message. txidem.Wrap and its
// variants return a Handler for types.Message, and [JSON] adapts a handler for your own type.
type Handler func(context.Context, types.Message) error

// Consume processes the messages of the queue with the given URL until ctx ends. It first checks cfg, which may be nil, and
// the settings of the queue and its dead-letter queue or table. It also returns an error if the queue is deleted, its KMS key
// is unusable, or SQS denies receiving or deleting. Other failures to receive are logged and retried.
//
// When ctx ends, Consume waits for running handlers and long polls, releases the other messages, and returns nil. A long poll
// takes the queue's ReceiveMessageWaitTimeSeconds, or 5 seconds if that is 0. Killing the process instead loses nothing.
//
// Any number of calls and processes may share a queue. Consume panics if handle is nil.
func Consume(ctx context.Context, client *sqs.Client, queue string, handle Handler, cfg *Config) error {
	if handle == nil {
		panic("sqstx: Consume needs a handler")
	}
	cfg = cmp.Or(cfg, &Config{})
	if cfg.DeadLetter != "" && cfg.DeadLetterStore != nil {
		return consume.ErrTwoDestinations
	}
	policy, err := consume.New(cfg.policy(queue))
	if err != nil {
		return err
	}
	c := &consumer{policy: policy, client: client, queue: queue, deadLetter: cfg.DeadLetter, handle: handle}
	c.hidings = c.newHidings()
	policy.Letters = consume.Letters{Sources: func() []string { return []string{c.letterSource()} }, Handle: c.retryLetter}
	return policy.Run(ctx, c.check, c.run)
}

// consumer is one call of Consume.
type consumer struct {
	policy            *consume.Consumer
	client            *sqs.Client
	queue, deadLetter string // URLs; deadLetter is empty with a DeadLetterStore
	source            settings
	handle            Handler
	hidings           *consume.Batcher[hiding, bool]
}

// run divides the handlers into lanes. It returns when every message is deleted or released.
func (c *consumer) run(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	fail := func(cause error) {
		first.Do(func() { err = cause })
		cancel()
	}
	var lanes []*lane
	var receiving, deleting sync.WaitGroup
	for left := c.policy.Concurrency; left > 0; left -= c.batchSize() {
		l := newLane(c, min(left, c.batchSize()), fail)
		lanes = append(lanes, l)
		receiving.Go(func() { l.receive(ctx) })
		deleting.Go(func() { l.deleteAcked(ctx) })
	}
	receiving.Wait()
	c.policy.Wait()
	for _, l := range lanes {
		close(l.acked)
	}
	deleting.Wait()
	return err
}

// maxBatch is the most messages in one request to SQS.
const maxBatch = 10

// batchSize is 1 for a FIFO queue. A larger batch can have several messages of a group, and when one fails, those behind it
// would be released untried with a higher receive count.
func (c *consumer) batchSize() int {
	if isFIFO(c.source.arn) {
		return 1
	}
	return maxBatch
}

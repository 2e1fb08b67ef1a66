package test

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/suite"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/txidem"
)

func TestPolicy(t *testing.T) { runSuite(t, classic, consumeSingly) }

func TestPolicyBatches(t *testing.T) { runSuite(t, kip848, consumeInBatches) }

// With a key per message, the adapter has to meet the policy as the unordered brokers do.
func TestPolicyByKey(t *testing.T) {
	runBroker(t, suite.Broker{NewQueue: func(t *testing.T) suite.Queue {
		return &queue{topic: newTopic(t, 1), entryPoint: consumeByKey, keyed: true}
	}})
}

type entryPoint func(context.Context, []kgo.Opt, suite.Handler, *kafkatx.Config) error

func runSuite(t *testing.T, p protocol, consume entryPoint) {
	t.Helper()
	runBroker(t, suite.Broker{Ordered: true, NewQueue: func(t *testing.T) suite.Queue {
		t.Helper()
		q := newTopic(t, 1)
		q.protocol = p
		return &queue{topic: q, entryPoint: consume}
	}})
}

func runBroker(t *testing.T, b suite.Broker) {
	t.Helper()
	if testing.Short() { // a full run measures the heap
		t.Parallel()
	}
	suite.Run(t, b)
}

func consumeByKey(ctx context.Context, opts []kgo.Opt, handle suite.Handler, cfg *kafkatx.Config) error {
	cfg.ByKey = true
	return consumeSingly(ctx, opts, handle, cfg)
}

func consumeSingly(ctx context.Context, opts []kgo.Opt, handle suite.Handler, cfg *kafkatx.Config) error {
	return kafkatx.Consume(ctx, opts, kafkatx.JSON(handle), cfg)
}

// consumeInBatches fails the rest of a batch when the database is unavailable, as txidem.WrapBatch does.
func consumeInBatches(ctx context.Context, opts []kgo.Opt, handle suite.Handler, cfg *kafkatx.Config) error {
	return kafkatx.ConsumeBatches(ctx, opts, kafkatx.JSONBatch(func(ctx context.Context, batch []suite.Payment) []txidem.Result {
		results := make([]txidem.Result, len(batch))
		var err error
		for i, payment := range batch {
			if fault.Of(err) < fault.System {
				err = handle(ctx, payment)
			}
			results[i].Err = err
		}
		return results
	}), cfg)
}

// queue implements suite.Queue.
type queue struct {
	*topic
	entryPoint entryPoint
	keyed      bool // the body is also the key
	sentBack   int
	reread     []int64 // the offsets of dead letters whose records the next consumer receives again
}

func (q *queue) Publish(messages []suite.Raw) {
	records := make([]*kgo.Record, len(messages))
	for i, m := range messages {
		records[i] = &kgo.Record{Topic: q.name, Value: m.Body}
		if q.keyed {
			records[i].Key = m.Body
		}
		for key, value := range m.Headers {
			records[i].Headers = append(records[i].Headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
		}
	}
	q.produce(records...)
}

func (q *queue) Consume(ctx context.Context, handle suite.Handler, o suite.Options) error {
	if q.keyed {
		defer q.noteReread()
	}
	cfg := &kafkatx.Config{
		DeadLetterStore: o.DeadLetterStore, Concurrency: o.Concurrency, GiveUpAfter: o.GiveUpAfter,
		Backoff: o.Backoff, Logger: o.Logger, Health: o.Health, Observer: o.Observer,
	}
	if o.DeadLetterStore == nil {
		cfg.DeadLetter = q.dead
	}
	return q.entryPoint(ctx, q.options(), handle, cfg)
}

// noteReread finds the dead letters that the offset has not passed. With ByKey, a held record can precede them.
func (q *queue) noteReread() {
	if q.t.Context().Err() != nil { // the test has ended
		return
	}
	for _, letter := range q.letters() {
		if offset, _ := strconv.Atoi(headers(letter)[kafkatx.HeaderOffset]); offset >= q.committed(0) {
			q.reread = append(q.reread, letter.Offset)
		}
	}
}

func (q *queue) Left() int { return q.end(q.name) - q.committed(0) }

func (q *queue) DeadLetters() (letters []suite.Letter) {
	for _, r := range q.letters()[q.sentBack:] {
		if slices.Contains(q.reread, r.Offset) {
			continue
		}
		h := headers(r)
		letters = append(letters, suite.Letter{Raw: suite.Raw{Body: r.Value, Headers: h}, Reason: h[kafkatx.HeaderError]})
	}
	return letters
}

func (q *queue) SendBack() {
	for _, letter := range q.letters()[q.sentBack:] {
		q.sendBack(letter)
		q.sentBack++
	}
}

func (q *queue) Delete() { q.remove(q.name) }

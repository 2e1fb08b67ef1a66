package test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/suite"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/txidem"
)

func TestPolicy(t *testing.T) { runSuite(t, classic, consumeSingly) }

func TestPolicyBatches(t *testing.T) { runSuite(t, kip848, consumeInBatches) }

type entryPoint func(context.Context, []kgo.Opt, suite.Handler, *kafkatx.Config) error

func runSuite(t *testing.T, p protocol, consume entryPoint) {
	t.Helper()
	if testing.Short() { // a full run measures the heap
		t.Parallel()
	}
	suite.Run(t, suite.Broker{Ordered: true, NewQueue: func(t *testing.T) suite.Queue {
		t.Helper()
		q := newTopic(t, 1)
		q.protocol = p
		return &queue{topic: q, entryPoint: consume}
	}})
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
	sentBack   int
}

func (q *queue) Publish(messages []suite.Raw) {
	records := make([]*kgo.Record, len(messages))
	for i, m := range messages {
		records[i] = &kgo.Record{Topic: q.name, Value: m.Body}
		for key, value := range m.Headers {
			records[i].Headers = append(records[i].Headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
		}
	}
	q.produce(records...)
}

func (q *queue) Consume(ctx context.Context, handle suite.Handler, o suite.Options) error {
	return q.entryPoint(ctx, q.options(), handle, &kafkatx.Config{
		DeadLetter: q.dead, Concurrency: o.Concurrency, GiveUpAfter: o.GiveUpAfter,
		Backoff: o.Backoff, Logger: o.Logger, Health: o.Health, Observer: o.Observer,
	})
}

func (q *queue) Left() int { return q.end(q.name) - q.committed(0) }

func (q *queue) DeadLetters() (letters []suite.Letter) {
	for _, r := range q.letters()[q.sentBack:] {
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

package test

import (
	"context"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/suite"
)

func TestPolicy(t *testing.T) {
	if testing.Short() {
		t.Parallel() // the full run measures the heap
	}
	suite.Run(t, suite.Broker{NewQueue: func(t *testing.T) suite.Queue {
		return policyQueue{newQueue(t, jetstream.ConsumerConfig{AckWait: 3 * ackWait, MaxDeliver: 5})}
	}})
}

type policyQueue struct{ *queue }

func (q policyQueue) Publish(messages []suite.Raw) {
	for _, m := range messages {
		header := nats.Header{}
		for name, value := range m.Headers {
			header.Set(name, value)
		}
		q.publishWith(string(m.Body), header)
	}
}

func (q policyQueue) Consume(ctx context.Context, handle suite.Handler, o suite.Options) error {
	// Ending the open pull requests with the test saves waiting for them.
	context.AfterFunc(q.t.Context(), func() { _ = q.js.DeleteConsumer(context.Background(), "CHARGES", "ledger") })
	cfg := &natstx.Config{
		DeadLetterStore: o.DeadLetterStore, Concurrency: o.Concurrency, GiveUpAfter: o.GiveUpAfter, Logger: o.Logger,
		Backoff: o.Backoff, Health: o.Health, Observer: o.Observer,
	}
	if o.DeadLetterStore == nil {
		cfg.DeadLetter = "dead.charges"
	}
	return natstx.Consume(ctx, q.js, q.consumer, natstx.JSON(handle), cfg)
}

func (q policyQueue) Left() int {
	info := q.info()
	return int(q.published-info.Delivered.Stream) + info.NumAckPending
}

func (q policyQueue) DeadLetters() (letters []suite.Letter) {
	for _, stored := range q.letters() {
		raw := suite.Raw{Body: stored.Data, Headers: map[string]string{}}
		for name := range stored.Header {
			raw.Headers[name] = stored.Header.Get(name)
		}
		letters = append(letters, suite.Letter{Raw: raw, Reason: stored.Header.Get(natstx.HeaderError)})
	}
	return letters
}

func (q policyQueue) SendBack() {
	dead, err := q.js.Stream(q.t.Context(), "DEAD")
	require.NoError(q.t, err)
	for _, letter := range q.letters() {
		q.publishMsg(&nats.Msg{Subject: letter.Header.Get(natstx.HeaderSubject), Header: letter.Header, Data: letter.Data})
		require.NoError(q.t, dead.DeleteMsg(q.t.Context(), letter.Sequence))
	}
}

func (q policyQueue) Delete() { require.NoError(q.t, q.js.DeleteStream(q.t.Context(), "CHARGES")) }

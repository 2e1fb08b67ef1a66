package test

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/suite"
)

func TestPolicy(t *testing.T) {
	if testing.Short() { // the full run measures the heap
		t.Parallel()
	}
	suite.Run(t, suite.Broker{NewQueue: func(t *testing.T) suite.Queue {
		t.Helper()
		return policyQueue{newQueue(t, "--appendfsync", "no")}
	}})
}

// policyQueue implements suite.Queue. The body is the field data, and the other fields are the headers.
type policyQueue struct{ *queue }

func (q policyQueue) Publish(messages []suite.Raw) {
	pipe := q.client.Pipeline()
	for _, m := range messages {
		fields := []string{"data", string(m.Body)}
		for name, value := range m.Headers {
			fields = append(fields, name, value)
		}
		pipe.XAdd(q.t.Context(), &redis.XAddArgs{Stream: "charges", Values: fields})
	}
	_, err := pipe.Exec(q.t.Context())
	require.NoError(q.t, err)
}

func (q policyQueue) Consume(ctx context.Context, handle suite.Handler, o suite.Options) error {
	return redistx.Consume(ctx, q.client, redistx.JSON("data", handle), config(redistx.Config{
		MinIdle: 4 * minIdle, Concurrency: o.Concurrency, GiveUpAfter: o.GiveUpAfter, Logger: o.Logger,
		Backoff: o.Backoff, Health: o.Health, Observer: o.Observer, DeadLetterStore: o.DeadLetterStore,
	}))
}

func (q policyQueue) Left() int {
	group := q.group()
	unread := q.do("XRANGE", "charges", "("+group.LastDeliveredID, "+").([]any)
	return len(unread) + int(group.Pending)
}

func (q policyQueue) DeadLetters() (letters []suite.Letter) {
	for _, letter := range q.letters() {
		fields := map[string]string{}
		for name, value := range letter.Values {
			fields[name] = value.(string)
		}
		letters = append(letters, suite.Letter{
			Raw: suite.Raw{Body: []byte(fields["data"]), Headers: fields}, Reason: fields[redistx.FieldError],
		})
	}
	return letters
}

func (q policyQueue) SendBack() {
	for _, letter := range q.letters() {
		require.NoError(q.t, q.client.XAdd(q.t.Context(), &redis.XAddArgs{Stream: "charges", Values: letter.Values}).Err())
		q.do("XDEL", "charges:dead", letter.ID)
	}
}

func (q policyQueue) Delete() { q.do("DEL", "charges") }

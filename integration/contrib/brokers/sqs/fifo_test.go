package test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// A message that fails holds up its group, and no other. So does one whose worker has died. One that is parked does not.
func TestGroups(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"FifoQueue": "true"})
	q.send("dead:1", "dead:2")
	require.Equal(t, "dead:1", *q.receive(q.url).Body) // and never an answer
	q.send("fails:1", "fails:2", "fails:3", "refused:1", "refused:2", "other:1", "other:2")
	q.intercept(func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (
		middleware.InitializeOutput, middleware.Metadata, error,
	) {
		if receive, ok := in.Parameters.(*sqs.ReceiveMessageInput); ok {
			assert.LessOrEqual(t, receive.MaxNumberOfMessages, int32(1), "SQS would return several of a group")
			assert.NotEmpty(t, receive.ReceiveRequestAttemptId)
		}
		return next.HandleInitialize(ctx, in)
	})
	var mu sync.Mutex
	var calls []string
	othersDone := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return slices.Contains(calls, "dead:2") && slices.Contains(calls, "refused:2") && slices.Contains(calls, "other:2")
	}
	q.consume(func(_ context.Context, msg types.Message) error {
		if *msg.Body == "fails:2" && msg.Attributes[receiveCount] == "3" {
			await.Until(t, "the other groups to finish while this one is blocked", othersDone)
		}
		mu.Lock()
		defer mu.Unlock()
		calls = append(calls, *msg.Body)
		switch {
		case *msg.Body == "refused:1":
			return txidem.Permanent(errors.New("no such account"))
		case *msg.Body == "fails:2" && msg.Attributes[receiveCount] != "3":
			return errors.New("not yet")
		default:
			return nil
		}
	}, sqstx.Config{Concurrency: 4})
	q.settled()

	inGroup := map[string][]string{}
	for _, call := range calls {
		group, number := call[:len(call)-2], call[len(call)-1:]
		inGroup[group] = append(inGroup[group], number)
	}
	require.Equal(t, map[string][]string{
		"dead": {"1", "2"}, "fails": {"1", "2", "2", "2", "3"}, "refused": {"1", "2"}, "other": {"1", "2"},
	}, inGroup)
	require.Equal(t, "fails:3", calls[len(calls)-1], "the other groups did not wait")
	letter := q.receive(q.dead)
	require.Equal(t, "refused:1", *letter.Body)
	require.Equal(t, "refused", letter.Attributes[groupID])
}

// The pause outlasts the visibility timeout, and each message has only one delivery.
func TestOrderSurvivesPause(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"FifoQueue": "true", "VisibilityTimeout": "3"})
	q.redrive(1)
	q.send("a:1", "a:2", "a:3")
	var extensions atomic.Int32
	before(q, func(context.Context, *sqs.ChangeMessageVisibilityInput) error {
		extensions.Add(1)
		return nil
	})
	var done []string
	stop := q.consume(func(_ context.Context, msg types.Message) error {
		if *msg.Body == "a:2" && extensions.Load() <= 4 {
			return errDown
		}
		done = append(done, *msg.Body)
		return nil
	}, sqstx.Config{Backoff: quick})
	q.settled()
	require.NoError(t, stop())
	require.Equal(t, []string{"a:1", "a:2", "a:3"}, done)
	require.Zero(t, q.left(q.dead))
}

// SQS delivers nothing behind a held message, so only another group can show that the handler works.
func TestPoisonRunInOneGroup(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"FifoQueue": "true", "VisibilityTimeout": "60"})
	q.send("a:1", "a:2", "a:3", "a:4", "a:good")
	q.consume(func(_ context.Context, msg types.Message) error {
		if strings.HasSuffix(*msg.Body, "good") {
			return nil
		}
		return txidem.ErrTxControl
	}, sqstx.Config{Backoff: quick})
	q.awaitLog("consumer paused")
	require.Equal(t, 3, q.left(q.dead))
	q.send("b:good")
	q.settled()
	require.Equal(t, 4, q.left(q.dead))
}

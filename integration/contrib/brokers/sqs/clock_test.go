package test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
	"github.com/txidem/txidem-go/txidem"
)

// scripted is a queue with one message, for tests on a fake clock, which cannot use the network. It records when each change of
// visibility would end. Sending and deleting hang.
type scripted struct {
	delivered   atomic.Bool
	hiddenUntil []time.Time
}

func (*scripted) ID() string { return "scripted" }

func (s *scripted) HandleInitialize(ctx context.Context, in middleware.InitializeInput, _ middleware.InitializeHandler) (
	out middleware.InitializeOutput, _ middleware.Metadata, err error,
) {
	switch request := in.Parameters.(type) {
	case *sqs.GetQueueAttributesInput:
		out.Result = &sqs.GetQueueAttributesOutput{Attributes: attributes{"QueueArn": *request.QueueUrl, "VisibilityTimeout": "43200"}}
	case *sqs.ReceiveMessageInput:
		time.Sleep(5 * time.Second)
		out.Result = &sqs.ReceiveMessageOutput{}
		if !s.delivered.Swap(true) {
			out.Result = &sqs.ReceiveMessageOutput{Messages: []types.Message{{Body: aws.String("x")}}}
		}
	case *sqs.ChangeMessageVisibilityInput:
		s.hiddenUntil = append(s.hiddenUntil, time.Now().Add(time.Duration(request.VisibilityTimeout)*time.Second))
		out.Result = &sqs.ChangeMessageVisibilityOutput{}
	default:
		<-ctx.Done()
		err = ctx.Err()
	}
	return out, middleware.Metadata{}, err
}

// consume stops the consumer after d. Its handler returns result.
func (s *scripted) consume(t *testing.T, endpoint string, d time.Duration, result error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	client := sqs.NewFromConfig(sqsserver.Config(endpoint), sqs.WithAPIOptions(func(stack *middleware.Stack) error {
		return stack.Initialize.Add(s, middleware.Before)
	}))
	handle := func(context.Context, types.Message) error { return result }
	require.NoError(t, sqstx.Consume(ctx, client, "source", handle, &sqstx.Config{
		DeadLetter: "dead", Logger: slog.New(slog.DiscardHandler),
	}))
}

func TestPauseBeyondTwelveHours(t *testing.T) {
	t.Parallel()
	endpoint := sqsserver.Shared(t).URL()
	synctest.Test(t, func(t *testing.T) {
		var s scripted
		limit := time.Now().Add(12 * time.Hour)
		s.consume(t, endpoint, 12*time.Hour+time.Minute, errDown)
		require.Len(t, s.hiddenUntil, 3, "extensions after 3, 6 and 9 hours, and no request after 12")
		for _, until := range s.hiddenUntil {
			require.WithinRange(t, until, limit.Add(-2*time.Minute), limit)
		}
	})
}

func TestShutdownWhileRequestsHang(t *testing.T) {
	t.Parallel()
	endpoint := sqsserver.Shared(t).URL()
	synctest.Test(t, func(t *testing.T) {
		for _, result := range []error{nil, txidem.Permanent(errors.New("declined"))} {
			start := time.Now()
			new(scripted).consume(t, endpoint, 6*time.Second, result)
			require.Less(t, time.Since(start), 20*time.Second)
		}
	})
}

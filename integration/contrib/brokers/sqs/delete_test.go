package test

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
)

// Messages are deleted several at a time, and one that SQS fails to delete comes again.
func TestBatches(t *testing.T) {
	t.Parallel()
	const n = 10
	q := newQueue(t, nil)
	var requests atomic.Int32
	var failed atomic.Bool
	q.intercept(func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (
		middleware.InitializeOutput, middleware.Metadata, error,
	) {
		batch, ok := in.Parameters.(*sqs.DeleteMessageBatchInput)
		if ok {
			requests.Add(1)
		}
		if !ok || len(batch.Entries) < 2 || !failed.CompareAndSwap(false, true) {
			return next.HandleInitialize(ctx, in)
		}
		lost := types.BatchResultErrorEntry{Id: batch.Entries[0].Id, Code: aws.String("InternalError")}
		batch.Entries = batch.Entries[1:]
		out, metadata, err := next.HandleInitialize(ctx, in)
		if result, ok := out.Result.(*sqs.DeleteMessageBatchOutput); ok {
			result.Failed = append(result.Failed, lost)
		}
		return out, metadata, err
	})
	for i := range n {
		q.send(strconv.Itoa(i))
	}
	var atWork sync.WaitGroup
	atWork.Add(n)
	var calls atomic.Int32
	q.consume(func(context.Context, types.Message) error {
		if calls.Add(1) <= n {
			atWork.Done()
			atWork.Wait() // so that all are done at the same time
		}
		return nil
	}, sqstx.Config{Concurrency: n})
	q.settled()
	require.True(t, failed.Load())
	require.EqualValues(t, n+1, calls.Load())
	require.Less(t, requests.Load(), int32(n))
}

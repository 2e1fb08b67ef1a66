package sqstx

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/txidem/txidem-go/internal/consume"
)

// linger is how long a deletion waits for others to share its request. Handlers do not wait for it.
const linger = 100 * time.Millisecond

// Ack queues the message for deletion.
func (m *message) Ack(ctx context.Context) error {
	select {
	case m.acked <- m.raw.ReceiptHandle:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for earlier deletions: %w", ctx.Err())
	}
}

// deleteAcked deletes messages until l.acked is closed.
func (l *lane) deleteAcked(ctx context.Context) {
	for handle := range l.acked {
		l.delete(ctx, l.gather(handle))
	}
}

// gather returns first and the receipt handles that follow within linger, at most one per handler.
func (l *lane) gather(first *string) []*string {
	batch := []*string{first}
	late := time.After(linger)
	for len(batch) < cap(l.acked) {
		select {
		case handle, ok := <-l.acked:
			if !ok {
				return batch
			}
			batch = append(batch, handle)
		case <-late:
			return batch
		}
	}
	return batch
}

// delete makes one request. SQS redelivers any message that it fails to delete.
func (l *lane) delete(ctx context.Context, batch []*string) {
	entries := make([]types.DeleteMessageBatchRequestEntry, len(batch))
	for i, handle := range batch {
		entries[i] = types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: handle}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), consume.BrokerTimeout)
	defer cancel()
	out, err := l.client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: &l.queue, Entries: entries})
	if err != nil {
		l.policy.Log(ctx, slog.LevelWarn, "messages not deleted; they will be redelivered",
			slog.Int("messages", len(batch)), slog.Any("error", err))
		if remedy := remedyFor(err, "DeleteMessage"); remedy != "" {
			l.fail(fmt.Errorf("sqstx: delete messages from %s: %w; %s", l.queue, err, remedy))
		}
		return
	}
	for _, failed := range out.Failed {
		l.policy.Log(ctx, slog.LevelWarn, "message not deleted; it will be redelivered",
			slog.String("code", aws.ToString(failed.Code)), slog.String("error", aws.ToString(failed.Message)))
	}
}

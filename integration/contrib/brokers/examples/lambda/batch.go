package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/txidem/txidem-go/txidem"
)

// reserve is the end of the function's timeout, in which no handler runs. Half of it is for requests to SQS. If the function
// timed out, Lambda would retry the whole batch.
const reserve = 4 * time.Second

type messageHandler func(context.Context, events.SQSMessage) error

type batchHandler struct {
	handle             messageHandler
	client             *sqs.Client
	queue, deadLetters string // URLs
	logger             *slog.Logger

	// A function cannot stop Lambda from polling, and SQS counts every delivery. So system failures get longer delays, which
	// make maxReceiveCount last through an outage.
	retry, outage txidem.Backoff
}

// handleBatch processes the messages in order and reports those that must be redelivered. Lambda deletes all others.
// The event source mapping must have ReportBatchItemFailures, or Lambda deletes the failed messages too.
func (b *batchHandler) handleBatch(ctx context.Context, event events.SQSEvent) (events.SQSEventResponse, error) {
	work, stopWork := endEarly(ctx, reserve)
	defer stopWork()
	if work.Err() != nil {
		return events.SQSEventResponse{}, errors.New("no time to process messages: set the function's timeout to 30 s or more")
	}
	ctx, cancel := endEarly(ctx, reserve/2)
	defer cancel()

	var response events.SQSEventResponse
	blocked := map[string]bool{} // FIFO groups with a failed message
	down := false
	for _, msg := range event.Records {
		group := msg.Attributes["MessageGroupId"]
		s := txidem.Settlement{Action: txidem.Redeliver}
		if !down && !blocked[group] && work.Err() == nil {
			s = b.settle(ctx, msg, b.attempt(work, msg))
		}
		if s.Action != txidem.Redeliver {
			continue
		}
		down = down || s.System
		blocked[group] = strings.HasSuffix(msg.EventSourceARN, ".fifo") // a standard queue's groups are not ordered
		backoff := b.retry
		if down {
			backoff = b.outage
		}
		b.delay(ctx, msg, max(s.After, backoff.Delay(receiveCount(msg))))
		response.BatchItemFailures = append(response.BatchItemFailures, events.SQSBatchItemFailure{ItemIdentifier: msg.MessageId})
	}
	return response, nil
}

// attempt keeps a panic from failing the whole batch.
func (b *batchHandler) attempt(ctx context.Context, msg events.SQSMessage) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	return b.handle(ctx, msg)
}

// settle decides what follows an attempt. It returns Park only when the dead letter is stored.
func (b *batchHandler) settle(ctx context.Context, msg events.SQSMessage, err error) txidem.Settlement {
	s := txidem.Settle(err, receiveCount(msg))
	if err != nil && !s.InFlight {
		b.logger.ErrorContext(ctx, "message failed", "message", msg.MessageId, "action", s.Action, "system", s.System, "error", err)
	}
	if s.Action == txidem.Park {
		if err := b.deadLetter(ctx, msg); err != nil {
			b.logger.ErrorContext(ctx, "dead letter not stored", "message", msg.MessageId, "error", err)
			s.Action = txidem.Redeliver
		}
	}
	return s
}

func receiveCount(msg events.SQSMessage) int {
	n, _ := strconv.Atoi(msg.Attributes["ApproximateReceiveCount"]) // 0 means unknown
	return n
}

func endEarly(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(ctx, deadline.Add(-by))
	}
	return context.WithCancel(ctx)
}

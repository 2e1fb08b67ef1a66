package brokers

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

// version is the release that a worker runs.
type version string

const (
	withoutStore version = ""      // handles each kind of message, and uses the broker's dead letter queue
	buggy        version = "buggy" // dead-letters every tenth message to the store
	fixed        version = "fixed" // processes every message, slowly enough to be killed in it
)

const (
	bugEvery = 10

	retryTime  = 200 * time.Millisecond // of the fixed handler: half before its COMMIT, half after
	retryPoll  = 50 * time.Millisecond
	retryLease = time.Second
)

func (v version) handler(guard *txidem.Guard) handler {
	if v == buggy {
		return txidem.Wrap(guard, message.MessageID, effectWithBug)
	}
	handle := txidem.Wrap(guard, message.MessageID, func(ctx context.Context, tx pgx.Tx, m message) error {
		defer time.Sleep(retryTime / 2)
		return insertEffect(ctx, tx, m)
	})
	return func(ctx context.Context, m message) error {
		defer time.Sleep(retryTime / 2)
		return handle(ctx, m)
	}
}

func effectWithBug(ctx context.Context, tx pgx.Tx, m message) error {
	if err := insertEffect(ctx, tx, m); err != nil || m.ID%bugEvery != 0 {
		return err
	}
	return txidem.Permanent(errors.New("unknown currency"))
}

// Package payment contains the demo's business logic, which charges accounts and emails receipts, and the handlers that wrap
// it with txidem. Use it as a starting point for your own consumer.
package payment

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

// Handler processes one message. A nil result acks the delivery. An error causes a retry, or dead-letters the message if it
// is permanent.
type Handler = func(ctx context.Context, msg envelope.Envelope) error

// Plain charges without deduplication: every delivery of a message charges again.
func Plain(pool *pgxpool.Pool) Handler {
	return func(ctx context.Context, msg envelope.Envelope) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return Charge(ctx, tx, msg) })
	}
}

// SeenSet charges and then records the message id. It charges twice if a worker crashes between the two steps, or if two
// workers receive the same message concurrently.
func SeenSet(pool *pgxpool.Pool, guard *txidem.Guard) Handler {
	return txidem.WrapSeen(guard, envelope.Envelope.ID, Plain(pool))
}

// Transactional charges exactly once, because the charge and the message's record commit in one transaction. It rejects
// messages older than the guard's retention, whose records may have expired.
func Transactional(guard *txidem.Guard) Handler {
	return txidem.Wrap(guard, envelope.Envelope.ID, Charge, txidem.TimeOf(envelope.Envelope.CreatedAt))
}

// leaseTime is how long a crashed worker delays a receipt. About 30 seconds suits a real service.
const leaseTime = 5 * time.Second

// Receipts sends email under a lease, because email cannot be part of a transaction. Only one of several concurrent
// deliveries sends it. It is sent again if that worker crashes or loses the database before recording success. Messages are
// deduplicated per Consumer, so guard must have a different Consumer than the guard for charges.
func Receipts(guard *txidem.Guard, mail Handler) Handler {
	leased := func(ctx context.Context, _ *txidem.Lease, msg envelope.Envelope) error { return mail(ctx, msg) }
	return txidem.WrapLease(guard, leaseTime, envelope.Envelope.ID, leased, txidem.TimeOf(envelope.Envelope.CreatedAt))
}

// SeenReceipts sends email and then records the message id. Concurrent deliveries of a message each send one.
func SeenReceipts(guard *txidem.Guard, mail Handler) Handler {
	return txidem.WrapSeen(guard, envelope.Envelope.ID, mail)
}

// InTurn runs handlers in order and stops at the first error. A redelivery starts from the first handler again, and guarded
// handlers skip a message that they have already processed.
func InTurn(handlers ...Handler) Handler {
	return func(ctx context.Context, msg envelope.Envelope) error {
		for _, handle := range handlers {
			if err := handle(ctx, msg); err != nil {
				return err
			}
		}
		return nil
	}
}

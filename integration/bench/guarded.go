package main

import (
	"context"
	"database/sql"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

func (c *client) process(ctx context.Context, id string) (txidem.Outcome, error) {
	return c.guard.Process(ctx, id, func(ctx context.Context, tx pgx.Tx) error { return effect(ctx, tx, id) })
}

// claimTx joins a transaction that is begun by the caller.
func (c *client) claimTx(ctx context.Context, id string) (outcome txidem.Outcome, err error) {
	err = pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) error {
		outcome, err = c.guard.ClaimTx(ctx, tx, id)
		if err != nil || outcome == txidem.Duplicate {
			return err
		}
		outcome = txidem.Processed
		return effect(ctx, tx, id)
	})
	return outcome, err
}

func (c *client) runSQL(ctx context.Context, id string) (txidem.Outcome, error) {
	return txidem.RunSQL(ctx, c.db, nil, c.guard, id, func(ctx context.Context, tx *sql.Tx) error { return effectSQL(ctx, tx, id) })
}

func (c *client) wrapSeen() deliverOne {
	return withOutcome(txidem.WrapSeen(c.guard, (*tracked).messageID, c.ownTransaction))
}

func (c *client) wrapLease() deliverOne {
	return withOutcome(txidem.WrapLease(c.guard, time.Minute, (*tracked).messageID,
		func(ctx context.Context, _ *txidem.Lease, m *tracked) error { return c.ownTransaction(ctx, m) }))
}

// tracked is a message in which the handler notes that it ran, because the wrappers return no outcome.
type tracked struct {
	id      string
	outcome txidem.Outcome
}

func (m *tracked) messageID() string { return m.id }

// ownTransaction is the handler of the wrappers that provide no transaction.
func (c *client) ownTransaction(ctx context.Context, m *tracked) (err error) {
	m.outcome, err = c.plain(ctx, m.id)
	return err
}

func withOutcome(handle func(context.Context, *tracked) error) deliverOne {
	return func(ctx context.Context, id string) (txidem.Outcome, error) {
		m := &tracked{id: id, outcome: txidem.Duplicate}
		err := handle(ctx, m)
		return m.outcome, err
	}
}

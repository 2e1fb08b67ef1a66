package main

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

// The statements of hand-made dedupe, on the same table as the library's.
const (
	handClaim = `INSERT INTO txidem_messages (message_id, consumer, processed_at) VALUES ($1::text, $2::text, now())
ON CONFLICT (message_id, consumer) DO NOTHING`
	handClaims = `INSERT INTO txidem_messages (message_id, consumer, processed_at)
SELECT id, $2::text, now() FROM unnest($1::text[]) AS id
ON CONFLICT (message_id, consumer) DO NOTHING RETURNING message_id`
	handClaimAndEffect = `WITH claim AS (` + handClaim + ` RETURNING 1)
INSERT INTO bench_effects (message_id, cents) SELECT $1::text, $3::bigint FROM claim`
)

func (c *client) plain(ctx context.Context, id string) (txidem.Outcome, error) {
	return txidem.Processed, pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) error { return effect(ctx, tx, id) })
}

func (c *client) plainSQL(ctx context.Context, id string) (txidem.Outcome, error) {
	tx, err := c.db.BeginTx(ctx, nil)
	if err != nil {
		return 0, err
	}
	if err := effectSQL(ctx, tx, id); err != nil {
		return 0, errors.Join(err, tx.Rollback())
	}
	return txidem.Processed, tx.Commit()
}

func (c *client) autocommit(ctx context.Context, id string) (txidem.Outcome, error) {
	_, err := c.pool.Exec(ctx, insertEffect, id, cents)
	return txidem.Processed, err
}

// plainRows is the plain transaction with one row for each of its messages: the limit of WrapBatch.
func (c *client) plainRows(ctx context.Context, ids []string) (tally, error) {
	return tally{processed: len(ids)}, pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) error { return effects(ctx, tx, ids) })
}

// bareClaim sends BEGIN and the claim together, and then the effect and COMMIT.
func (c *client) bareClaim(ctx context.Context, id string) (txidem.Outcome, error) {
	b := &pgx.Batch{}
	b.BeginTx(pgx.TxOptions{})
	b.Queue(handClaim, id, consumer)
	replies := c.pool.SendBatch(ctx, b)
	tx := replies.Tx()
	defer tx.Rollback(ctx) //nolint:errcheck // does nothing after COMMIT
	_, err := replies.Exec()
	tag, claimErr := replies.Exec()
	if err := cmp.Or(err, claimErr, replies.Close()); err != nil {
		return 0, err
	}
	if tag.RowsAffected() == 0 {
		return txidem.Duplicate, nil
	}
	if err := effect(ctx, tx, id); err != nil {
		return 0, err
	}
	return txidem.Processed, tx.Commit(ctx)
}

// bareStatement makes claim and effect in one statement, which is a transaction by itself.
func (c *client) bareStatement(ctx context.Context, id string) (txidem.Outcome, error) {
	tag, err := c.pool.Exec(ctx, handClaimAndEffect, id, consumer, cents)
	if err != nil || tag.RowsAffected() == 1 {
		return txidem.Processed, err
	}
	return txidem.Duplicate, nil
}

// handClaimed is BEGIN, claim, handler, COMMIT.
func (c *client) handClaimed(ctx context.Context, id string) (txidem.Outcome, error) {
	outcome := txidem.Processed
	err := pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, handClaim, id, consumer)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			outcome = txidem.Duplicate
			return nil
		}
		return effect(ctx, tx, id)
	})
	return outcome, err
}

// handRows is handClaimed for many messages: BEGIN, claims, handler, COMMIT. A bare INSERT of the claims is about the least
// that they can cost.
func (c *client) handRows(ctx context.Context, ids []string) (all tally, err error) {
	err = pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, handClaims, ids, consumer)
		if err != nil {
			return err
		}
		fresh, err := pgx.CollectRows(rows, pgx.RowTo[string])
		all = tally{len(fresh), len(ids) - len(fresh)}
		if err != nil || len(fresh) == 0 {
			return err
		}
		return effects(ctx, tx, fresh)
	})
	return all, err
}

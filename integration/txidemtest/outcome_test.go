package txidemtest_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/txidem/txidem-go/txidem"
)

// expectsProcessed is part of Break's diagnosis of a handler that expects Processed from ClaimTx or ClaimSQL.
const expectsProcessed = "only if ClaimTx or ClaimSQL returns txidem.Processed"

// claimedTx is a transaction of pgx or database/sql after its claim. It is rolled back unless it is committed.
type claimedTx struct {
	outcome txidem.Outcome
	exec    func(sql string) error // with the message id as $1
	commit  func() error
}

// chargeIf commits, with a charge if the condition holds.
func (tx claimedTx) chargeIf(condition bool) error {
	if condition {
		if err := tx.exec(insertCharge); err != nil {
			return err
		}
	}
	return tx.commit()
}

func afterClaimTx(handle func(claimedTx) error) deliver {
	return guarded(func(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error {
		tx, err := pool.Begin(ctx)
		if err != nil {
			return err
		}
		defer tx.Rollback(ctx) //nolint:errcheck // fails after Commit
		outcome, err := g.ClaimTx(ctx, tx, c.ID)
		if err != nil {
			return err
		}
		exec := func(sql string) error { _, err := tx.Exec(ctx, sql, c.ID); return err }
		return handle(claimedTx{outcome, exec, func() error { return tx.Commit(ctx) }})
	})
}

func afterClaimSQL(handle func(claimedTx) error) deliver {
	return guarded(func(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error {
		db := stdlib.OpenDBFromPool(pool)
		defer db.Close() //nolint:errcheck // only releases the connections
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // fails after Commit
		outcome, err := g.ClaimSQL(ctx, tx, c.ID)
		if err != nil {
			return err
		}
		exec := func(sql string) error { _, err := tx.ExecContext(ctx, sql, c.ID); return err }
		return handle(claimedTx{outcome, exec, tx.Commit})
	})
}

func TestBreakNamesExpectingProcessed(t *testing.T) {
	t.Parallel()
	mistakes := map[string]mistake{}
	says := []string{expectsProcessed, "a new message is txidem.Claimed", "unless the outcome is txidem.Duplicate"}
	for name, handle := range map[string]func(claimedTx) error{
		"commits": func(tx claimedTx) error { return tx.chargeIf(tx.outcome == txidem.Processed) },
		"rolls back": func(tx claimedTx) error {
			if tx.outcome != txidem.Processed {
				return nil
			}
			return tx.chargeIf(true)
		},
		"writes something else": func(tx claimedTx) error {
			if err := tx.exec(`UPDATE charges SET account = 'bob' WHERE message_id = $1`); err != nil {
				return err
			}
			return tx.chargeIf(tx.outcome == txidem.Processed)
		},
		"returns an error": func(tx claimedTx) error {
			if tx.outcome != txidem.Processed && tx.outcome != txidem.Duplicate {
				return fmt.Errorf("unexpected outcome %v", tx.outcome)
			}
			return tx.chargeIf(tx.outcome == txidem.Processed)
		},
	} {
		mistakes["ClaimTx "+name] = mistake{deliver: func(*world) deliver { return afterClaimTx(handle) }, says: says}
		mistakes["ClaimSQL "+name] = mistake{deliver: func(*world) deliver { return afterClaimSQL(handle) }, says: says}
	}
	together(t, slices.Collect(maps.Keys(mistakes)), func(t *testing.T, name string) { mistakes[name].require(t) })
}

// These handlers also claim a message and have no effect, for other reasons.
func TestBreakDoesNotBlameProcessedForOtherMistakes(t *testing.T) {
	t.Parallel()
	var warming, alternating atomic.Int64
	handlers := map[string]func(claimedTx) error{
		"no work":                   func(tx claimedTx) error { return tx.commit() },
		"no commit":                 func(tx claimedTx) error { return tx.exec(insertCharge) },
		"an inverted condition":     func(tx claimedTx) error { return tx.chargeIf(tx.outcome == txidem.Duplicate) },
		"skips the first message":   func(tx claimedTx) error { return tx.chargeIf(warming.Add(1) > 1) },
		"skips every other message": func(tx claimedTx) error { return tx.chargeIf(alternating.Add(1)%2 == 0) },
		"inverted for Claimed":      func(tx claimedTx) error { return tx.chargeIf(tx.outcome != txidem.Claimed) },
	}
	together(t, slices.Collect(maps.Keys(handlers)), func(t *testing.T, name string) {
		mistake{
			deliver: func(*world) deliver { return afterClaimTx(handlers[name]) },
			says:    []string{"acked without an effect", "compare the effects"},
		}.require(t)
	})
}

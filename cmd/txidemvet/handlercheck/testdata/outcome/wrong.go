// Package outcome compares the outcomes of ClaimTx and ClaimSQL outside any handler.
package outcome

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"

	idem "github.com/txidem/txidem-go/txidem"
)

var (
	ctx   context.Context
	guard *idem.Guard
	tx    pgx.Tx
)

func work() {}

func notEqual(tx *sql.Tx) {
	outcome, err := guard.ClaimSQL(ctx, tx, "m")
	if err != nil || outcome != idem.Processed { // want `ClaimSQL never returns txidem.Processed`
		return
	}
	work()
}

func reversedInIfInit() {
	if outcome, _ := guard.ClaimTx(ctx, tx, "m"); idem.Processed == outcome { // want `ClaimTx never returns txidem.Processed`
		work()
	}
}

func switched() {
	switch outcome, _ := guard.ClaimTx(ctx, tx, "m"); outcome {
	case idem.Duplicate:
	case idem.Unguarded, idem.Processed: // want `ClaimTx never returns txidem.Processed`
		work()
	}
}

func copied() bool {
	const fresh = idem.Processed
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	same := outcome
	return same == fresh // want `ClaimTx never returns txidem.Processed`
}

func retried() bool {
	var outcome idem.Outcome
	for outcome == 0 {
		outcome, _ = guard.ClaimTx(ctx, tx, "m")
	}
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func reassignedToClaim() bool {
	outcome, _ := guard.Process(ctx, "m", nil)
	if outcome != idem.Processed {
		return false
	}
	outcome, _ = guard.ClaimTx(ctx, tx, "m")
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func captured() bool {
	var outcome idem.Outcome
	_ = pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) (err error) {
		outcome, err = guard.ClaimTx(ctx, tx, "m")
		return err
	})
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

var initializer = func() bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func methodValue(embedded struct{ *idem.Guard }) bool {
	claim := embedded.ClaimTx
	outcome, _ := claim(ctx, tx, "m")
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func claim[M any](M) (outcome idem.Outcome, err error) {
	defer work()
	if tx == nil {
		return 0, pgx.ErrTxClosed
	}
	return guard.ClaimTx(ctx, tx, "m")
}

func helperResult() bool {
	first, _ := claim(1)
	second, _ := claim(2)
	return first == idem.Claimed && second == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func isNew(outcome idem.Outcome) bool {
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func helperArgument() bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	return isNew(outcome)
}

type claimer interface {
	ClaimTx(context.Context, pgx.Tx, string, ...idem.Option) (idem.Outcome, error)
}

func guardInterface(guard claimer) bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	return outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

type unit struct{ outcome idem.Outcome }

func (u *unit) begin() unit {
	u.outcome, _ = guard.ClaimTx(ctx, tx, "m")
	return *u
}

func (u *unit) result() idem.Outcome { return u.outcome }

func field(u *unit) bool {
	return u.begin().outcome == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

func ownInterface(u interface{ result() idem.Outcome }) bool {
	return u.result() == idem.Processed // want `ClaimTx never returns txidem.Processed`
}

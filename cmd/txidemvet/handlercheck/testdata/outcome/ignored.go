package outcome

import (
	"database/sql"
	"log"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/txidem"
)

func discarded(sqlTx *sql.Tx, c claimer, store txidem.ClaimingStore) {
	if _, err := guard.ClaimTx(ctx, tx, "m"); err != nil { // want `result of ClaimTx is ignored`
		return
	}
	guard.ClaimSQL(ctx, sqlTx, "m")       // want `result of ClaimSQL is ignored`
	defer guard.ClaimTx(ctx, tx, "m")     // want `result of ClaimTx is ignored`
	outcome, _ := c.ClaimTx(ctx, tx, "m") // want `result of ClaimTx is ignored`
	_ = outcome
	_, _ = guard.Claim(ctx, "m") // want `result of Claim is ignored`
	_, _ = store.Claim(ctx, "m") // want `result of Claim is ignored`
	_, _ = claim(1)              // want `result of ClaimTx is ignored`
	_ = forward(1)               // want `result of ClaimTx is ignored`
}

func forward(retries int) txidem.Outcome {
	outcome, err := guard.ClaimTx(ctx, tx, "m")
	if err != nil && retries > 0 {
		return forward(retries - 1)
	}
	return outcome
}

func onlyLogged() {
	outcome, _ := guard.ClaimTx(ctx, tx, "m") // want `result of ClaimTx is ignored`
	log.Printf("%v", outcome)
	slog.Info("claimed", slog.String("outcome", outcome.String()))
	work()
}

func leaseIgnored() error {
	lease, _, _ := guard.Lease(ctx, "m", time.Minute) // want `result of Lease is ignored`
	work()
	return lease.Confirm(ctx)
}

func claimAndWork() (txidem.Outcome, error) {
	outcome, err := guard.ClaimTx(ctx, tx, "m")
	if outcome == txidem.Claimed {
		work()
	}
	return outcome, err
}

func notIgnored(assert func(...any), out *txidem.Outcome) {
	_, _ = claimAndWork()
	_, _ = guard.Process(ctx, "m", nil)
	_, _ = guard.ClaimTx(ctx, tx, "m") //txidem:ignore imports an id that was processed elsewhere
	*out, _ = guard.ClaimTx(ctx, tx, "m")
	assert(guard.ClaimTx(ctx, tx, "m"))
	if lease, _, _ := guard.Lease(ctx, "m", time.Minute); lease != nil {
		work()
	}
	if ours, _ := guard.Claim(ctx, "m"); ours {
		work()
	}
	if forward(0).String() == "claimed" {
		work()
	}
}
